package log

import (
	"errors"
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// rebuildProducers derives the producers' state from a snapshot and the batches after it. On the way, it rebuilds the abort
// indexes that are stale.
func (l *Log) rebuildProducers(rec *Recovery) error {
	l.producers.seenFrom = l.active().next
	l.producers.transactions.truncated(l.active().next)
	latest := maxOffset
	if i := slices.IndexFunc(l.segments, hasStaleAborts); i >= 0 {
		latest = l.segments[i].base
	}
	from, err := l.restoreProducers(len(l.producers.snapshots), latest, rec)
	if err != nil {
		return err
	}
	// Without a snapshot, the replay lacks the producers of removed segments. It then switches to the first usable one.
	incomplete := from > 0 && !slices.Contains(l.producers.snapshots, from)
	for i, s := range l.segments {
		wasStale := s.aborts.stale
		if err := l.replayProducers(s, from); err != nil {
			return l.readError(s, err)
		}
		if incomplete && s.next >= l.compactedBelow() && slices.Contains(l.producers.snapshots, s.next) {
			return l.rebuildProducers(rec)
		}
		// One broken index in a large log must not cost a replay of all later segments.
		if wasStale && s.next < l.newestSnapshot() && !slices.ContainsFunc(l.segments[i:], hasStaleAborts) {
			return l.rebuildProducers(rec)
		}
	}
	t := &l.producers.transactions
	t.flushedStable = min(t.flushedStable, t.stableAtEnd(t.flushedStable)) // a truncation can reopen a transaction
	return nil
}

// compactedBelow returns the offset below which compaction may have settled transactions and removed their markers. The
// clean offset can lag after a crash. That is safe for choosing a snapshot: the cleaner removes the snapshots of a range before
// it settles it, and removedBelow is durable before a marker goes.
func (l *Log) compactedBelow() ident.Offset { return max(l.tombstones.removedBelow, l.compactor.clean) }

func hasStaleAborts(s *segment) bool { return s.aborts.stale }

// restoreProducers loads the newest usable snapshot at or below an offset, and returns the offset to replay from. It reads
// only the first n snapshots.
func (l *Log) restoreProducers(n int, latest ident.Offset, rec *Recovery) (ident.Offset, error) {
	p, first := l.producers, l.segments[0].base
	p.clear()
	if len(p.snapshots) > 0 && l.newestSnapshot() < first {
		// Batches after it are gone: a producer that wrote them would get ErrOutOfOrderSequence, while one that is not
		// known may continue.
		return first, l.removeSnapshotsAbove(-1)
	}
	for i := n - 1; i >= 0 && p.snapshots[i] >= first; i-- {
		at := p.snapshots[i]
		err := p.readSnapshot(at) // also above latest, or a torn one would stay
		// If compaction has removed later markers, the snapshot's open transactions might never end.
		if err == nil && at <= latest && (len(p.transactions.open) == 0 || at >= l.compactedBelow()) {
			return at, nil
		}
		if p.clear(); err == nil {
			continue
		}
		if !errors.Is(err, ErrCorrupt) {
			return 0, err
		}
		if rec != nil {
			rec.note("removed a producer snapshot that can't be read: %v", err)
		}
		if err := removeIfThere(p.fsys, p.path(at)); err != nil {
			return 0, err
		}
		p.snapshots = slices.Delete(p.snapshots, i, i+1)
	}
	return first, nil
}

func (l *Log) replayProducers(s *segment, from ident.Offset) error {
	index := abortWriter{segment: s, suffix: swapSuffix + tempSuffix}
	defer index.discard()
	if err := index.copyTrusted(); err != nil {
		return err
	}
	lost, err := s.lostAborts()
	if err != nil {
		return err
	}
	endLost := func(below ident.Offset) {
		for ; len(lost) > 0 && lost[0].marker < below; lost = lost[1:] {
			if p := l.producers.byID[lost[0].producerID]; p != nil && p.txnFirst >= 0 && p.txnFirst < lost[0].marker {
				l.producers.transactions.end(p, lost[0].marker)
			}
		}
	}
	if s.next > from && !s.lost(s.size) {
		if err := l.replaySegment(s, from, &index, endLost); err != nil {
			return err
		}
	}
	endLost(maxOffset)
	if !s.aborts.stale {
		return nil
	}
	l.dirDirty = l.dirDirty || s.aborts.stored || len(index.index.blocks) > 0
	return index.install()
}

// replaySegment calls before with the offset of each batch that it is about to apply.
func (l *Log) replaySegment(s *segment, from ident.Offset, index *abortWriter, before func(ident.Offset)) error {
	pos := int64(0)
	if from > s.base {
		var err error
		if pos, _, err = s.locate(s.size, from); err != nil {
			return err
		}
	}
	f, err := s.acquire()
	if err != nil {
		return err
	}
	defer f.release()
	return s.eachHeader(f.file, pos, s.size, func(h batch.Header, pos int64) (bool, error) {
		if h.LastOffset() < from || !h.HasProducer() {
			return true, nil
		}
		before(h.BaseOffset)
		var raw []byte
		if h.IsControl() {
			raw = make([]byte, h.Size())
			if err := readFull(f.file, raw, pos); err != nil {
				return false, err
			}
		}
		c, o, err := l.producers.update(h, raw)
		if o == aborted && s.aborts.stale && c.marker > s.aborts.blocks.last().lastMarker {
			err = index.add(c)
		}
		return true, err
	})
}
