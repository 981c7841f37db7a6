package group

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

func (h *harness) storeStart(index int32, start int64) *call[int16] {
	topics := []kmsg.OffsetCommitRequestTopic{{
		Topic: orders.Name, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: index, Offset: start}},
	}}
	return send(h, func(code *int16) int16 { return *code }, func(reply Reply[int16]) {
		positions, _ := h.shard.Positions(testGroup, true)
		positions.Store(h.now, topics, func(code *kerr.Error) { reply(new(errorCode(code)), nil) })
	})
}

func (h *harness) expectStart(want Commit, has, replicated bool) {
	h.t.Helper()
	positions, _ := h.shard.Positions(testGroup, true)
	got, ok := positions.Latest(orders.Name, 0)
	if ok != replicated || positions.Has(orders.Name, 0) != has || ok && got != want {
		h.t.Fatalf("got %+v and %t, want %+v, stored: %t, replicated: %t", got, ok, want, has, replicated)
	}
}

func TestCopiedStartOffsetLeavesNoPartitionToTheResetPolicy(t *testing.T) {
	h := newHarness(t)
	h.storeStart(orders.Partitions, 7).expect(kerr.UnknownTopicOrPartition)
	h.expectState("absent")
	h.storeStart(2, 7).ok()
	h.failover()
	h.expectState("share Empty")
	h.expectStart(Commit{}, false, false)
	h.shareHeartbeat("a", 0, orders.Name).ok()
	for index, want := range []ident.Offset{0, 0, 7, 0} {
		expectEqual(t, "start offset", h.readShare(int32(index)).Start, want)
	}
	h.storeStart(2, 9).expect(kerr.NonEmptyGroup)
}

func TestStartOffsetReportsItsWriterAndTime(t *testing.T) {
	h := newHarness(t)
	h.resetShare(-1).ok()
	h.expectStart(Commit{}, false, false)
	h.stalled = true
	stored := h.storeStart(0, 7).waits()
	h.expectStart(Commit{}, true, false)
	h.stalled = false
	h.drain()
	stored.ok()
	h.expectStart(Commit{Offset: 7, LeaderEpoch: -1, AtMillis: h.now.WallMillis}, true, true)

	h.advance(time.Minute)
	state, used := h.readShare(0), Commit{Offset: 9, LeaderEpoch: 3, AtMillis: h.now.WallMillis}
	h.writeShare(successor(state, 3, 9)).ok()
	h.advance(time.Minute)
	h.failover()
	h.expectStart(used, true, true)
}

func TestPositionsBelongToOneTypeOfGroup(t *testing.T) {
	for _, isShare := range []bool{false, true} {
		h := newHarness(t)
		if isShare {
			h.storeStart(0, 7).ok()
		} else {
			h.commit("", -1, 7).ok()
		}
		for _, asShare := range []bool{false, true} {
			_, ok := h.shard.Positions(testGroup, asShare)
			expectEqual(t, "the types match", ok, isShare == asShare)
		}
	}
}

func TestShareStateOfABackupNeverStartsBeyondItsPartition(t *testing.T) {
	const end = 100
	finished := func(first, last ident.Offset) []share.Range {
		return []share.Range{{First: first, Last: last, Status: share.Finished}}
	}
	for _, c := range []struct{ stored, want share.State }{
		{share.State{Start: 90, Ranges: finished(95, 300)}, share.State{Start: 90, Ranges: finished(95, 300)}},
		{
			share.State{Start: 500, Ranges: finished(501, 900)},
			share.State{Start: end, Ranges: []share.Range{{First: 101, Last: 500}}},
		},
		{share.State{Start: 101, LeaderEpoch: -1}, share.State{Start: end, LeaderEpoch: -1}},
		{share.State{Start: -1, LeaderEpoch: -1}, share.State{LeaderEpoch: -1}},
	} {
		value := record.Encode((*record.ShareStateValue)(&c.stored))
		expectEqual(t, "the stored start offset", ShareStateStart(value), max(c.stored.Start, 0))
		if ClampShareState(value, end); !slices.Equal(value, record.Encode((*record.ShareStateValue)(&c.want))) {
			got, _ := decodeShareState(value)
			t.Errorf("got %+v, want %+v", got, c.want)
		}
		expectEqual(t, "the start offset of a malformed state", ShareStateStart(value[:len(value)-1]), 0)
	}
}
