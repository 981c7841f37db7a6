package ui

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/cli/status"
)

var three = []int32{0, 1, 2}

func state(topic string, index int32, isr ...int32) partitionstate.State {
	return partitionstate.State{
		Key: partitionstate.Key{Topic: topic, Index: index}, Leader: append(isr, -1)[0], Assignment: three, ISR: isr, MinISR: 2,
	}
}

func TestMapHasRunsInIndexOrderAndInternalTopicsLast(t *testing.T) {
	moving, corrupt := state("b", 5, three...), state("b", 6, three...)
	moving.Removing, corrupt.Corrupt = []int32{2}, []int32{1}
	got := mapOf([]partitionstate.State{
		state("__consumer_offsets", 0, three...),
		state("b", 1, three...), state("b", 0, three...), state("b", 2, 0, 1), state("b", 3, 0), state("b", 4), moving, corrupt,
		state("a", 12, three...),
	})
	if want := []topicMap{{"a", "12x1h"}, {"b", "2h1u1m1o1r1c"}, {"__consumer_offsets", "1h"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOverviewOfALargeOutageStaysSmall(t *testing.T) {
	s := &status.Snapshot{Report: &status.Report{}}
	for i := range int32(100_000) {
		p := state(fmt.Sprint("topic-", i/100), i%100, three...)
		if i%3 == 0 {
			p.ISR = three[:2]
			s.Report.Partitions = append(s.Report.Partitions, status.Partition{State: p})
		}
		s.States = append(s.States, p)
	}
	if document, err := json.Marshal(overviewOf(s, "")); err != nil || len(document) > 200<<10 {
		t.Errorf("%d bytes, %v; want at most about 2 for each partition", len(document), err)
	}
}

func TestOnlyPartitionsOfTheSnapshotAreFound(t *testing.T) {
	states := []partitionstate.State{state("orders", 0, three...)}
	live := &status.Snapshot{States: states, Inventory: session.Inventory{Metadata: &session.Metadata{}}}
	withoutMetadata := &status.Snapshot{States: states}
	for _, c := range []struct {
		snapshot                      *status.Snapshot
		principal, topic, index, want string
	}{
		{live, "", "orders", "0", ""},
		{live, "shop/app", "orders", "0", ""},
		{live, "", "orders", "1", "orders/1 does not exist"},
		{live, "", "orders", "-1", "not the index"},
		{live, "", "orders", "4294967296", "not the index"},
		{live, "shop/app", "payments", "0", "or shop/app may not describe it"},
		{withoutMetadata, "", "payments", "0", ""},
		{withoutMetadata, "shop/app", "payments", "0", "or shop/app may not describe it"},
	} {
		_, err := findPartition(c.snapshot, c.principal, c.topic, c.index)
		if errors.As(err, new(notFoundError)) != (c.want != "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s/%s as %q: got %v, want %q", c.topic, c.index, c.principal, err, c.want)
		}
	}
}
