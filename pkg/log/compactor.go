package log

import (
	"errors"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// compactor is the compaction state of a log. It belongs to the owner.
type compactor struct {
	// clean is the first dirty offset. No stored record below it, deleted ones included, has a key that occurs again
	// below it. That is what makes a tombstone below it safe to remove. It advances with each committed group.
	clean ident.Offset
	// repeat is how far below clean the dirty section starts, after a run has found unsettled transactions there. clean itself
	// must not fall, because it is checkpointed, and recovery accepts the gaps between Kafka's segments only below it.
	repeat ident.Offset
	// run is set between BeginClean and EndClean.
	run *Clean
}

// truncated records that the log now ends at end. A run survives a truncation above its segments, which is the usual
// kind after a leader change.
func (k *compactor) truncated(end ident.Offset) {
	k.restart(min(k.dirtyFrom(), end), min(k.clean, end))
	if k.run == nil {
		return
	}
	if k.run.truncatedTo = min(k.run.truncatedTo, end); end <= k.run.end {
		k.run.overtaken.Store(true)
	}
}

func (k *compactor) dirtyFrom() ident.Offset { return k.clean - k.repeat }

func (k *compactor) restart(dirtyFrom, clean ident.Offset) {
	k.clean, k.repeat = clean, clean-dirtyFrom
}

// advance records that the log is compacted below an offset.
func (k *compactor) advance(to ident.Offset) { k.restart(max(k.dirtyFrom(), to), max(k.clean, to)) }

// emptied records that the log restarts at an offset, without records.
func (k *compactor) emptied(start ident.Offset) {
	k.truncated(0)
	k.restart(start, start)
}

// CleanOffset is the offset below which the log is compacted: the first dirty one, for cleaner-offset-checkpoint.
func (l *Log) CleanOffset() ident.Offset { return l.compactor.clean }

// BeginClean prepares a compaction of what lies below upTo, the high watermark, and below the last stable offset. It returns
// nil if nothing is dirty, whatever the ratio, or if a run is in progress. nowMs is in ms since 1970.
func (l *Log) BeginClean(nowMs int64, upTo ident.Offset, options CleanOptions) (*Clean, error) {
	if l.err != nil || l.compactor.run != nil || !l.cfg.Compaction.Enabled {
		return nil, l.err
	}
	n, err := l.cleanable(nowMs, upTo)
	if err != nil || n == 0 || l.segments[n-1].next <= l.dirtyFrom() {
		return nil, err
	}
	// Deleted records are mapped too, because a crash can restore a log start that was not checkpointed.
	from := max(l.compactor.dirtyFrom(), l.segments[0].base)
	transactions, to, err := l.transactionsToClean(from, l.segments[n-1].next, upTo)
	if err != nil {
		return nil, err
	}
	c := &Clean{
		log: l, fsys: l.fsys, dir: l.dir, settings: l.cfg.Settings, options: options, aborts: map[*segment]abortBlocks{},
		Stats: CleanStats{From: from, To: to}, truncatedTo: maxOffset,
	}
	for _, s := range l.segments[:l.indexHolding(to-1)+1] {
		c.segments, c.end = append(c.segments, segmentView{s, s.size, s.next}), s.next
		c.aborts[s] = slices.Clone(s.aborts.blocks)
	}
	c.filter = newCleanFilter(nowMs, l.cfg.Compaction, options, &c.Stats, l.epochs.Entries(), l.producers)
	c.filter.transactions = transactions
	l.compactor.run = c
	return c, nil
}

// CommitClean swaps in the groups that Step has written. It discards a group that retention has shortened in the
// meantime, and the next step rewrites the remainder. An error poisons the log.
func (l *Log) CommitClean(c *Clean) error {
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
		case l.err != nil || c.overtaken.Load() || g.last().gone.Load():
			g.discard()
		case g.sources[0].gone.Load():
			// Later groups wait for this one, or the clean offset would pass records that were not compacted.
			for _, later := range staged[i:] {
				later.discard()
			}
			c.next = g.first
			return nil
		default:
			if err := l.commitGroup(c, g); err != nil {
				return l.poison("exchange compacted segments", err)
			}
		}
	}
	return l.err
}

func (l *Log) commitGroup(c *Clean, g *cleanedGroup) error {
	if g.changed {
		if err := l.noteGaps(); err != nil {
			return err
		}
		if err := l.setTombstoneMarks(l.tombstones.removed(g.tombstonesBelow, l.basisAt(c.basis()))); err != nil {
			return err
		}
		// A transaction that is open in one of these would continue with batches that are no longer transactional, which Kafka
		// rejects, and its marker may go.
		if g.settled {
			if err := l.secureSnapshot(g.last().next); err != nil {
				return err
			}
			if err := l.removeSnapshotsBelow(g.last().next); err != nil {
				return err
			}
		}
		if err := l.swap(g); err != nil {
			return err
		}
	}
	l.compactor.advance(min(g.last().next, c.Stats.To))
	c.Stats.SegmentsBefore += len(g.sources)
	c.Stats.SegmentsAfter++
	c.Stats.BytesBefore += g.sourceBytes()
	c.Stats.BytesAfter += g.extent.size
	return nil
}

// EndClean ends a run with the error of its last step, and commits what is staged if there is none. done reports that
// the run reached Stats.To; otherwise the log keeps the groups that were committed earlier. An error is the step's own,
// which leaves the log usable, or else has poisoned it.
func (l *Log) EndClean(c *Clean, runErr error) (done bool, err error) {
	l.compactor.run = nil
	c.options.Map.reset()
	if runErr != nil {
		for _, g := range c.staged {
			g.discard()
		}
		if l.err != nil || c.overtaken.Load() {
			return false, l.err // an error in segments that were truncated or closed means nothing
		}
		if unsettled, ok := errors.AsType[unsettledError](runErr); ok {
			l.compactor.restart(min(l.compactor.dirtyFrom(), unsettled.offset), l.compactor.clean)
			return false, nil
		}
		if broken, ok := errors.AsType[*abortIndexError](runErr); ok && isBrokenIndex(runErr) {
			return false, l.repairAborts(broken.segment)
		}
		return false, l.readError(l.active(), runErr)
	}
	if err := l.CommitClean(c); err != nil || c.overtaken.Load() || c.next < len(c.segments) {
		return false, err
	}
	l.compactor.advance(c.Stats.To)
	return true, nil
}
