package log

import (
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Split moves the last batches of a sealed segment into a new one. A file can only shrink at its end, so a segment of any
// size is split from there, with room for one piece. No byte of a batch changes. Each step is durable before the next:
//
//  1. The piece is written as .cleaned and renamed to .swap, like the result of a compaction. This commits the split.
//  2. The old segment loses its indexes, so that a start would rebuild them, and is truncated.
//  3. The piece gets its final name.
//
// After a crash, finishSwaps completes steps 2 and 3. As with any truncation, a chunk that was read before step 2 can
// end early, and its client fetches again.
//
// A split counts as the log's compaction run, because the files of the two must not meet.
type Split struct {
	log *Log
	run *Clean
	// keep is the position below which the batches stay.
	keep int64
	// producers replays the segment up to the piece, which needs a snapshot like any segment. It is nil if the state at
	// the segment's base is unknown.
	producers *producerstate.State

	piece    *cleanedGroup // nil if the segment needs no split
	cut      int64         // the position of the piece in the segment
	snapshot []byte        // of the producers before the piece, or nil
}

// minPieceBytes keeps the small files of the pieces from using up the last free space.
const minPieceBytes = 4 * smallFilesBytes

// BeginSplit returns the next split, or nil if none is needed, its segment is not flushed, or the log is being compacted.
// It uses neither options.Map nor options.Job.
func (r Reclaim) BeginSplit(l *Log, options CleanOptions) (*Split, error) {
	if l.err != nil || l.compactor.run != nil {
		return nil, l.err
	}
	s, keep, err := r.nextCut(l)
	if err != nil || s == nil || s == l.active() || s.next > l.FlushedOffset() {
		return nil, err
	}
	split := &Split{log: l, run: l.compactor.beginRun(options, []*segment{s}), keep: keep}
	_, hasSnapshot := slices.BinarySearch(l.producers.Snapshots(), s.base)
	if (hasSnapshot || s == l.segments[0]) && s.base >= l.compactor.compactedBelow() {
		split.producers = producerstate.New(l.fsys, l.dir, l.cfg.WallMillis, nil)
		if hasSnapshot && split.producers.ReadSnapshot(s.base) != nil {
			split.producers = nil
		}
	}
	return split, nil
}

// Run writes the piece. It may run concurrently with the log's owner.
func (sp *Split) Run() error {
	c, source := sp.run, sp.run.segments[0]
	if err := c.removeLeftovers(); err != nil {
		return err
	}
	room, err := c.roomNow()
	pieceBytes := room / 4 * 3 // so that compaction has room for it later
	if err != nil || sp.keep == 0 && source.size <= pieceBytes {
		return err
	}
	if pieceBytes < minPieceBytes {
		return noRoomError{source.segment, max(pieceBytes, 0)}
	}
	base, err := sp.findCut(source.size - pieceBytes)
	if err != nil || sp.cut == 0 {
		return source.readError(err)
	}
	if sp.producers != nil {
		// Large snapshots for all pieces would use up the reserve. The last piece matters most: it will begin the log.
		limit := pieceBytes / 64
		if sp.cut <= sp.keep {
			limit = room - pieceBytes
		}
		if snapshot := sp.producers.Encode(); int64(len(snapshot)) <= limit {
			sp.snapshot = snapshot
		}
	}
	g := c.newGroup(base, 0, 1)
	defer g.releaseRoom()
	if err := sp.write(g); err != nil {
		g.discard()
		return err
	}
	sp.piece = g
	return nil
}

// findCut sets cut to the first batch from a position on that need not stay, or else to the last batch. It returns the
// offset at which the segment will end.
func (sp *Split) findCut(from int64) (end ident.Offset, err error) {
	source := sp.run.segments[0]
	f, err := source.acquire()
	if err != nil {
		return 0, err
	}
	defer f.release()
	err = source.eachHeader(f.file, 0, source.size, func(h batch.Header, pos int64) (bool, error) {
		sp.cut = pos
		if after := pos + int64(h.Size()); pos > 0 && pos >= from && after > sp.keep || after == source.size {
			return false, nil
		}
		end = h.NextOffset()
		if sp.producers == nil || !h.HasProducer() {
			return true, sp.run.pace(0, false)
		}
		raw, err := readMarker(f.file, pos, h)
		if err == nil {
			_, _, err = sp.producers.Update(h, raw)
		}
		return true, err
	})
	return end, err
}

func (sp *Split) write(g *cleanedGroup) error {
	source := g.sources[0]
	if err := g.create(source.size - sp.cut); err != nil {
		return err
	}
	aborts := sp.run.aborts[source.segment].Reader()
	defer aborts.Close()
	err := sp.run.eachFrom(source, sp.cut, g.extent.base, func(raw []byte, h batch.Header, pos int64, _ bool) error {
		if h.IsControl() {
			if err := g.copyAbort(source.segment, aborts, h.BaseOffset); err != nil {
				return err
			}
		}
		return g.add(raw, raw, pos)
	})
	if err != nil {
		return err
	}
	return g.finish()
}

// End commits the piece, unless Run has failed or the segment has changed. It belongs to the owner. An error is that of
// Run, which leaves the log usable, or else has poisoned it.
func (sp *Split) End(runErr error) (done bool, err error) {
	l, source := sp.log, sp.run.segments[0]
	outdated := l.err != nil || sp.run.overtaken.Load() || source.gone.Load() || len(source.damage()) > 0
	l.compactor.endSplit()
	switch {
	case outdated && sp.piece != nil:
		sp.piece.discard()
		return false, l.err
	case outdated:
		return false, l.err
	case abortindex.Broken(runErr) != nil:
		return false, l.abortFinder.repair(&source.aborts)
	case sp.piece == nil:
		return false, runErr
	}
	if err := l.seals.complete(source.next); err != nil {
		return false, err
	}
	head, err := sp.commit()
	if err != nil {
		return false, l.poison("split a segment", err)
	}
	l.compactor.splitInto(source.segment, head)
	if head.aborts.Stale() { // Its file was unreadable when it was truncated. Without entries it would expose aborted records.
		if err := l.abortFinder.repair(&head.aborts); err != nil {
			return false, err
		}
	}
	if head.next <= l.start {
		return true, l.retention.dropFirst(slices.Index(l.segments, head)+1, l.start)
	}
	return true, nil
}

// commit performs the 3 steps, and returns what is left of the old segment.
func (sp *Split) commit() (*segment, error) {
	l, g, old := sp.log, sp.piece, sp.run.segments[0].segment
	if sp.snapshot != nil {
		if err := l.producers.InsertSnapshot(g.extent.base, sp.snapshot); err != nil {
			return nil, err
		}
	}
	head, err := l.openHead(old, sp.cut, g.extent.base)
	if err != nil {
		return nil, err
	}
	piece, err := l.compactor.stage(g)
	if err != nil {
		head.drop()
		return nil, err
	}
	l.corruption.inheritSuspicion(old, head, piece)
	// Update the view first, so that readers cannot find the batches in the old file.
	l.replaceSegments(old, 1, head, piece)
	if err := head.cutToSize(); err != nil {
		return nil, err
	}
	return head, l.compactor.finishSwap(g, piece)
}

// openHead returns the segment of the bytes before a position in an old one, which have the offsets below end.
func (l *Log) openHead(old *segment, cut int64, end ident.Offset) (*segment, error) {
	x, err := old.index(old.size)
	if err != nil {
		return nil, err
	}
	head := l.newSegment(old.base)
	head.size = cut
	head.openedMs = old.openedMs
	head.aborts = old.aborts
	head.setDamage(badBelow(old.damage(), end))
	x = newIndexes(*x.offsets.Load(), *x.times.Load())
	x.truncate(relative(old.base, end), uint32(cut))
	head.loaded.Store(x)
	if err := head.pin(); err != nil {
		return nil, err
	}
	if err := head.lookUp(head.size, head.loadTail); err != nil {
		head.drop()
		return nil, err
	}
	head.next = end
	return head, nil
}

// cutToSize is step 2 for the result of openHead.
func (s *segment) cutToSize() error {
	if err := s.cutFile(s.size); err != nil {
		return err
	}
	if err := s.aborts.Truncate(s.next); err != nil {
		return err
	}
	if err := s.writeIndexes(); err != nil {
		return err
	}
	s.unpinIndex()
	s.unpin()
	return nil
}
