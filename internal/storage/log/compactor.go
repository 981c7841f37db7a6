package log

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/pkg/ident"
)

// compactor owns the clean offset, the run in progress, the tombstone marks and their file. It reads the producer
// state, and replaces sealed segments in the store. The owner's lock guards it; only the methods of Clean work outside
// the lock. The caller must report each truncation, with beforeTruncation if the history may change, and with truncated
// or emptied.
type compactor struct {
	*store

	// clean is the first dirty offset. No stored record below it, deleted ones included, has a key that occurs again
	// below it. That is what makes a tombstone below it safe to remove. It advances with each committed group.
	clean ident.Offset
	// repeat is how far below clean the dirty section starts, after a run has found unsettled transactions there. clean
	// itself stays, because it is checkpointed, and a start without a contiguousMark accepts the gaps between
	// Kafka's segments only below it.
	repeat ident.Offset
	// run is set between BeginClean and EndClean.
	run *Clean
	// oversized is the segment whose remaining records did not fit on a full volume. The next run waits until it is
	// split. splitTried is set once it cannot be split any further.
	oversized  *segment
	splitTried bool
	// tombstones change only after their file has.
	tombstones tombstoneMarks
}

// truncated records that the log now ends at end. A run survives a truncation above its segments, which is the usual
// kind after a leader change.
func (k *compactor) truncated(end ident.Offset) {
	k.restart(min(k.dirtyFrom(), end), min(k.clean, end))
	k.cfg.CleanOffset = min(k.cfg.CleanOffset, end) // as the checkpoint was, so that soil never raises that
	if k.run == nil {
		return
	}
	k.run.truncatedTo = min(k.run.truncatedTo, end)
	if end <= k.run.end {
		k.run.overtaken.Store(true)
	}
}

func (k *compactor) dirtyFrom() ident.Offset { return k.clean - k.repeat }

func (k *compactor) restart(dirtyFrom, clean ident.Offset) {
	k.clean = clean
	k.repeat = clean - dirtyFrom
}

// advance records that the log is compacted below an offset.
func (k *compactor) advance(to ident.Offset) { k.restart(max(k.dirtyFrom(), to), max(k.clean, to)) }

// soil durably makes the log dirty from an offset on, before it gains records there that may not be compacted.
func (k *compactor) soil(from ident.Offset) error {
	if from >= max(k.clean, k.cfg.CleanOffset) {
		return nil
	}
	k.restart(min(k.dirtyFrom(), from), min(k.clean, from))
	k.cfg.CleanOffset = min(k.cfg.CleanOffset, from)
	if k.cfg.LowerCleanOffset == nil {
		return nil
	}
	if err := k.cfg.LowerCleanOffset(from); err != nil {
		return k.poison("write the checkpoints", err)
	}
	return nil
}

// emptied records that the log restarts at an offset, without records.
func (k *compactor) emptied(start ident.Offset) {
	k.truncated(0)
	k.restart(start, start)
}

// overtake keeps a run in progress from committing anything more.
func (k *compactor) overtake() {
	if k.run != nil {
		k.run.overtaken.Store(true)
	}
}

// compactedBelow returns the offset below which compaction may have settled transactions and removed their markers. The
// clean offset can lag after a crash. That is safe for choosing a snapshot: the cleaner removes the snapshots of a
// range before it settles it, and removedBelow is durable before a marker goes.
func (k *compactor) compactedBelow() ident.Offset { return max(k.tombstones.removedBelow, k.clean) }

// abortSearch returns the aborted transactions that overlap a range, which it shortens to limit markers.
type abortSearch func(from, below ident.Offset, limit int) ([]abortindex.Transaction, ident.Offset, error)

// begin starts a run, or returns nil if there is nothing to do.
func (k *compactor) begin(
	nowMs int64, upTo ident.Offset, options CleanOptions, abortedBetween abortSearch,
) (*Clean, error) {
	if k.err != nil || k.run != nil || !k.cfg.Compaction.Enabled || k.awaitingSplit() != nil {
		return nil, k.err
	}
	n, err := k.cleanable(nowMs, upTo)
	if err != nil || n == 0 || k.segments[n-1].next <= k.firstDirty() {
		return nil, err
	}
	// Deleted records are mapped too, because a crash can restore a log start that was not checkpointed.
	from := max(k.dirtyFrom(), k.segments[0].base)
	aborted, to, err := abortedBetween(from, k.segments[n-1].next, maxAbortsPerRun)
	if err != nil {
		return nil, err
	}
	c := k.beginRun(options, k.segments[:k.indexHolding(to-1)+1])
	c.Stats = CleanStats{From: from, To: to}
	c.filter = newCleanFilter(nowMs, k.cfg.Compaction, options, &c.Stats, k.epochs.Entries(), k.producers)
	c.filter.transactions = cleanTransactions{
		aborted:       abortindex.NewSet(aborted),
		reliedOn:      min(upTo, ident.Offset(k.flushed.Load())),
		keepProducers: !k.cfg.CoordinatorLog,
	}
	return c, nil
}

// beginRun starts a compaction or split of adjacent segments.
func (k *compactor) beginRun(options CleanOptions, segments []*segment) *Clean {
	if options.Writing == nil {
		options.Writing = new(atomic.Int64)
	}
	c := &Clean{
		fsys: k.fsys, dir: k.dir, settings: k.cfg.Settings, options: options,
		aborts: map[*segment]abortindex.View{}, truncatedTo: maxOffset,
	}
	for _, s := range segments {
		c.segments = append(c.segments, segmentView{s, s.size, s.next})
		c.end = s.next
		c.aborts[s] = s.aborts.View()
	}
	k.run = c
	return c
}

// awaitingSplit returns the segment that must be split before the next run, or nil.
func (k *compactor) awaitingSplit() *segment {
	if s := k.oversized; s != nil && !k.splitTried && !s.gone.Load() && s != k.active() {
		return s
	}
	return nil
}

// endSplit detaches a split, whatever its outcome.
func (k *compactor) endSplit() {
	k.splitTried = k.splitTried || k.run.segments[0].segment == k.oversized
	k.run = nil
}

// splitInto records that only head remains of a segment.
func (k *compactor) splitInto(old, head *segment) {
	if old == k.oversized {
		k.oversized = head
		k.splitTried = false
	}
}

// commit decides which staged groups are still valid, and calls install for those that differ from their sources.
func (k *compactor) commit(c *Clean, install func(*Clean, *cleanedGroup) error) error {
	staged := c.staged
	c.staged = nil
	for i, g := range staged {
		if slices.ContainsFunc(g.sources, func(s segmentView) bool { return len(s.damage()) > 0 }) {
			c.overtaken.Store(true) // the rewrite would hide what a scrub has found since
		}
		if c.truncatedTo < c.basis() {
			c.overtaken.Store(true)
		}
		switch {
		case k.err != nil || c.overtaken.Load() || g.last().gone.Load():
			g.discard()
		case g.sources[0].gone.Load():
			// Later groups wait for this one, or the clean offset would pass records that were not compacted.
			for _, later := range staged[i:] {
				later.discard()
			}
			c.next = g.first
			return nil
		default:
			if g.changed {
				if err := install(c, g); err != nil {
					return k.poison("exchange compacted segments", err)
				}
			}
			if err := k.writeCompacted(); err != nil {
				return k.poison("write "+SegmentCheckpointFile, err)
			}
			k.committed(c, g)
		}
	}
	return k.err
}

// committed records the progress of a group.
func (k *compactor) committed(c *Clean, g *cleanedGroup) {
	k.advance(min(g.last().next, c.Stats.To))
	c.Stats.SegmentsBefore += len(g.sources)
	c.Stats.SegmentsAfter++
	c.Stats.BytesBefore += g.sourceBytes()
	c.Stats.BytesAfter += g.extent.size
}

// end detaches a run. The caller continues with failed, or with commit and completed.
func (k *compactor) end(c *Clean) {
	k.run = nil
	c.options.Map.reset()
}

// failed discards what a run has staged. It returns the abort index that the caller must rebuild, or the error to
// report.
func (k *compactor) failed(c *Clean, runErr error) (broken *abortindex.Index, err error) {
	for _, g := range c.staged {
		g.discard()
	}
	if k.err != nil || c.overtaken.Load() {
		return nil, k.err // an error in segments that were truncated or closed means nothing
	}
	if unsettled, ok := errors.AsType[unsettledError](runErr); ok {
		k.restart(min(k.dirtyFrom(), unsettled.offset), k.clean)
		return nil, nil
	}
	if noRoom, ok := errors.AsType[noRoomError](runErr); ok && c.options.VolumeFull {
		if noRoom.segment != k.oversized {
			k.oversized = noRoom.segment
			k.splitTried = false
			return nil, nil
		}
		k.oversized = nil
	}
	if broken := abortindex.Broken(runErr); broken != nil {
		return broken, nil
	}
	return nil, k.active().readError(runErr)
}

// completed reports whether a run has committed all its groups, and then advances to the end of its dirty section.
func (k *compactor) completed(c *Clean) bool {
	if c.overtaken.Load() || c.next < len(c.segments) {
		return false
	}
	k.advance(c.Stats.To)
	return true
}
