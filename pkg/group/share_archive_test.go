package group

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// archiveWrite finishes the offsets of partition 0 of orders up to the last given one, and archives those given.
func (h *harness) archiveWrite(offsets ...ident.Offset) share.Write {
	w := share.Write{State: successor(h.readShare(0), 1, offsets[len(offsets)-1]+1)}
	for _, offset := range offsets {
		w.Archived = append(w.Archived, share.Letter{Offset: offset, Deliveries: 1})
	}
	return w
}

func (h *harness) removeRedriven(offset ident.Offset) {
	records := []share.Archived{{Topic: orders.ID, Offset: offset}}
	send(h, func(r *kmsg.AlterShareGroupOffsetsResponse) int16 { return r.ErrorCode },
		func(reply Reply[kmsg.AlterShareGroupOffsetsResponse]) {
			h.shard.RemoveRedriven(h.now, testGroup, records, reply)
		}).ok()
}

func (h *harness) archive() share.Archive { return h.shard.SharePositions(testGroup)[0].Archive }

// expectArchive compares the runs with text such as "1-3 7-7", before and after a failover.
func (h *harness) expectArchive(want string) {
	h.t.Helper()
	before := h.archive()
	h.failover()
	var runs []string
	for _, r := range before {
		runs = append(runs, fmt.Sprintf("%d-%d", r.First, r.Last))
	}
	expectEqual(h.t, "the archive", strings.Join(runs, " "), want)
	expectEqual(h.t, "the archive after a failover", fmt.Sprint(h.archive()), fmt.Sprint(before))
}

func isRun(r batch.Record) bool {
	key, _ := record.DecodeKey(r.Key)
	return key.Type == record.ShareRun
}

func evenOffsets(from ident.Offset, count int) (offsets []ident.Offset) {
	for i := range ident.Offset(count) {
		offsets = append(offsets, from+2*i)
	}
	return offsets
}

func TestArchivedRecordStaysUntilItIsRedrivenDeletedOrOfferedAgain(t *testing.T) {
	h := newHarness(t)
	h.resetShare(0).ok()
	w := h.archiveWrite(1, 2, 3, 4, 7, 9, 11)
	h.sendWrite(w).ok()
	h.removeRedriven(3)
	h.sendWrite(w).ok() // A repeated write does not bring it back.
	h.expectArchive("1-2 4-4 7-7 9-9 11-11")

	h.sendWrite(share.Write{State: successor(h.readShare(0), 1, 12), LogStart: 2}).ok()
	h.expectArchive("2-2 4-4 7-7 9-9 11-11")
	h.writeShare(successor(h.readShare(0), 2, 11)).ok() // An unclean election has truncated the log.
	h.expectArchive("2-2 4-4 7-7 9-9")
	h.resetShare(9).ok()
	h.resetShare(100).ok()
	h.expectArchive("2-2 4-4 7-7")

	h.setTopics()
	h.advance(DefaultTiming().RetentionCheckInterval)
	expectEqual(t, "the log has runs of a deleted topic", slices.ContainsFunc(h.compacted(), isRun), false)
}

func TestFullArchiveCountsEveryRecordAndStoresOnlyItsChanges(t *testing.T) {
	h := newHarness(t)
	h.resetShare(0).ok()
	used := h.memory.Used()
	h.sendWrite(h.archiveWrite(evenOffsets(0, 3*share.MaxRuns)...)).ok()
	before := len(h.batches)
	h.sendWrite(h.archiveWrite(10 * share.MaxRuns)).ok()
	if stored := len(h.batches) - before; stored > 1024 {
		t.Errorf("1 more record stores %d bytes", stored)
	}
	h.failover()
	expectEqual(t, "runs", len(h.archive()), share.MaxRuns)
	expectEqual(t, "records", h.archive().Count(), 3*share.MaxRuns+1)
	if charged := h.memory.Used() - used; charged < share.MaxRuns*shareRunBytes {
		t.Errorf("the archive is charged %d bytes", charged)
	}
}

func TestArchiveWithoutMemoryCountsEveryRecordAndDoesNotBlockItsQueue(t *testing.T) {
	h := newHarness(t)
	h.resetShare(0).ok()
	h.sendWrite(h.archiveWrite(evenOffsets(0, 5)...)).ok()
	h.leaveFree(0)
	h.sendWrite(h.archiveWrite(evenOffsets(10, 500)...)).ok()
	expectEqual(t, "runs", len(h.archive()), 5)
	expectEqual(t, "records", h.archive().Count(), 505)
}

// Release 0.5.0 writes states without archives, and deletes a group without its runs.
func TestArchiveSurvivesARollbackUnlessItsGroupIsDeleted(t *testing.T) {
	h := newHarness(t)
	h.resetShare(0).ok()
	h.sendWrite(h.archiveWrite(1)).ok()
	h.writeShare(successor(h.readShare(0), 2, 50)).ok()
	h.expectArchive("1-1")

	h.log = slices.DeleteFunc(h.compacted(), func(r batch.Record) bool { return !isRun(r) })
	h.failover()
	h.advance(DefaultTiming().RetentionCheckInterval)
	expectEqual(t, "records that compaction keeps", len(h.compacted()), 0)
	expectEqual(t, "groups", len(h.shard.Summaries()), 0)
}

// Archives can fill 3/4 of the groups' memory, which is 24/512 of the node's, and a description may take 13/512.
func TestGroupWithFullArchivesCanStillBeDescribed(t *testing.T) {
	h := newHarness(t)
	h.resetShare(0).ok()
	used, described := h.memory.Used(), h.shard.DescribeBytes(testGroup)
	h.sendWrite(h.archiveWrite(evenOffsets(0, share.MaxRuns)...)).ok()
	used, described = h.memory.Used()-used, h.shard.DescribeBytes(testGroup)-described
	if encoded := int64(binary.Size(h.archive())); described*24 > used*13 || described < 3*encoded {
		t.Errorf("an archive of %d bytes, or %d encoded, reserves %d bytes for its description", used, encoded, described)
	}
}
