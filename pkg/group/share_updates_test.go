package group

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// acceptOddOffset stores the acceptance of one more record, in a window whose even offsets are locked.
func (h *harness) acceptOddOffset(s share.State) share.State {
	h.t.Helper()
	offset := ident.Offset(2*len(s.Ranges) + 1)
	s = successor(s, 1, 0, append(slices.Clone(s.Ranges), share.Range{First: offset, Last: offset, Status: share.Finished})...)
	h.writeShare(s).ok()
	return s
}

// fragmentedQueue returns a state whose last write was an update.
func fragmentedQueue(t *testing.T) (*harness, share.State) {
	h := newHarness(t)
	h.resetShare(0).ok()
	s := h.readShare(0)
	for len(s.Ranges) < 50 || h.snapshot().Version == s.Version {
		s = h.acceptOddOffset(s)
	}
	return h, s
}

// shareRecords returns the snapshot and update of partition 0 that compaction keeps, in the order of the log.
func (h *harness) shareRecords() []batch.Record {
	return slices.DeleteFunc(h.compacted(), func(r batch.Record) bool {
		_, id, isState := ParseShareStateKey(r.Key)
		return !isState || id.Index != 0
	})
}

// snapshot returns the stored state without its update.
func (h *harness) snapshot() share.State {
	for _, r := range h.shareRecords() {
		if key, _ := record.DecodeKey(r.Key); key.Type == record.ShareState {
			s, err := decodeShareState(r.Value)
			expectEqual(h.t, "the error", err, nil)
			return s
		}
	}
	h.t.Fatal("the log has no snapshot")
	return share.State{}
}

func TestAcknowledgementDoesNotStoreTheWholeWindow(t *testing.T) {
	h, s := fragmentedQueue(t)
	for _, ranges := range []int{1000, share.MaxWindow/2 - 200} {
		for len(s.Ranges) < ranges-1 {
			offset := ident.Offset(2*len(s.Ranges) + 1)
			s.Ranges = append(s.Ranges, share.Range{First: offset, Last: offset, Status: share.Finished})
		}
		s = h.acceptOddOffset(s)
		before := len(h.batches)
		for range 200 {
			s = h.acceptOddOffset(s)
		}
		if each := (len(h.batches) - before) / 200; each > 1024 {
			t.Errorf("with %d ranges, an acknowledgement stores %d bytes", ranges, each)
		}
	}
}

func TestShareUpdatesSurviveFailoversAndEndWithTheirState(t *testing.T) {
	h, s := fragmentedQueue(t)
	for range 3 {
		h.failover()
		expectEqual(t, "the state", fmt.Sprint(h.readShare(0)), fmt.Sprint(s))
		h.writeShare(s).ok()
		s = h.acceptOddOffset(h.acceptOddOffset(s))
	}
	h.resetShare(7).ok()
	h.failover()
	expectEqual(t, "the ranges after a reset", len(h.readShare(0).Ranges), 0)
	h.setTopics()
	h.advance(DefaultTiming().RetentionCheckInterval)
	expectEqual(t, "records that compaction keeps", len(h.shareRecords()), 0)
}

func TestFullCoordinatorStoresAShareStateThatShrinks(t *testing.T) {
	h, s := fragmentedQueue(t)
	h.leaveFree(0)
	for { // Each write has another leader epoch, and so is a snapshot.
		offset := ident.Offset(2*len(s.Ranges) + 1)
		next := successor(s, s.LeaderEpoch+1, 0, append(s.Ranges, share.Range{First: offset, Last: offset, Status: share.Finished})...)
		if write := h.writeShare(next); write.code != 0 {
			write.expect(kerr.GroupMaxSizeReached)
			break
		}
		s = next
	}
	s = successor(s, s.LeaderEpoch, 2, s.Ranges[1:]...)
	h.writeShare(s).ok()
	expectEqual(t, "the version of the snapshot", h.snapshot().Version, s.Version)
}

func TestRestoreClampsTheStartOffsetOfAnUpdate(t *testing.T) {
	h, s := fragmentedQueue(t)
	s = successor(s, 2, 0, s.Ranges...) // Another writer stores a snapshot.
	h.writeShare(s).ok()
	h.writeShare(successor(s, 2, 20, s.Ranges[10:]...)).ok()
	records := h.shareRecords()
	expectEqual(t, "the start offsets", fmt.Sprint(ShareStateStart(records[0].Value), ShareStateStart(records[1].Value)), "0 20")
	values := map[record.Key]storedValue{}
	for _, r := range records {
		ClampShareState(r.Value, 12)
		key, _ := record.DecodeKey(r.Key)
		values[key] = storedValue{bytes: r.Value}
	}
	key, _ := record.DecodeKey(records[0].Key)
	restored, err := restoreShareState(key, values)
	if err != nil || restored.Validate() != nil || restored.Start != 12 {
		t.Errorf("got %+v: %v", restored.State, err)
	}
}
