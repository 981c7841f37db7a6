package kafkaapi

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/visible"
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
