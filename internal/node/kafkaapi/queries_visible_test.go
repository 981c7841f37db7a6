package kafkaapi

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/visible"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestABrokerShowsOnlyMetadataThatTheQuorumLeaderConfirms(t *testing.T) {
	b := newBrokerWithOrders(t)
	confirmer := b.fetch.confirmer
	confirmer.timeout = time.Millisecond
	reporting := func(end ident.Offset) func(context.Context) (ident.Offset, error) {
		return func(context.Context) (ident.Offset, error) { return end, nil }
	}
	for _, c := range []struct {
		name          string
		highWatermark func(context.Context) (ident.Offset, error)
		want          error
	}{
		{"no quorum", noController, visible.ErrUnconfirmed},
		{"behind", reporting(b.Offset + 2), visible.ErrUnconfirmed},
		{"the first query after a recovery", reporting(0), nil},
	} {
		confirmer.highWatermark = c.highWatermark
		request, _ := visible.MetadataQuery.Request(struct{}{})
		m, err := visible.MetadataQuery.Result((<-b.Send(t.Context(), request)).(*kmsg.DescribeClusterResponse))
		if !errors.Is(err, c.want) || (m.Snapshot != nil) != (c.want == nil) {
			t.Errorf("%s: got %d bytes and %v, want %v", c.name, len(m.Snapshot), err, c.want)
		}
	}
}

type fixedWindows []nodeapi.Queue

func (w fixedWindows) Queues() []nodeapi.Queue { return w }

func TestAClientSeesOnlyTheWindowsOfItsGroupsAndTopics(t *testing.T) {
	b := newBrokerWithOrders(t)
	own := nodeapi.Queue{Group: "workers", Topic: "orders", Locked: 3}
	all := fixedWindows{{Group: "others", Topic: "orders"}, own, {Group: "workers", Topic: "payments"}}
	b.metadata.queries.windows = slices.Clone(all)
	group := allowAlice(wire.OpRead, "workers", "*")
	group.ResourceType = int8(wire.ResourceGroup)
	b.Apply(group, allowAlice(wire.OpRead, "orders", "*"))
	request, _ := visible.QueuesQuery.Request("")
	list, err := visible.QueuesQuery.Result(b.askAs(t, alice, request).(*kmsg.DescribeClusterResponse))
	if err != nil || !slices.Equal(list.Queues, []nodeapi.Queue{own}) {
		t.Errorf("got %+v and %v", list, err)
	}
	if !slices.Equal(b.metadata.queries.windows.Queues(), all) {
		t.Error("the query has changed the broker's list")
	}
}
