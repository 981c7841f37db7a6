package log

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// A repair never writes into a segment. It splits the segment at the corrupt range, and inserts the copy as a new one:
//
//	before   0.log  [0 ... 39][corrupt 40 ... 49][50 ... 99]
//	after    0.log  [0 ... 39]   40.log [40 ... 49]   50.log [50 ... 99]
//
// Offsets that the copy lacks become a gap between 2 segments, which every later start recognizes as corrupt. Each step is
// durable before the next:
//
//  1. The pieces are written as .cleaned and renamed to .swap, the last one first. Renaming the copy commits them all.
//  2. The old segment is truncated, or removed if nothing precedes the copy.
//  3. The pieces get their final names.
//
// After a crash, finishSwaps completes steps 2 and 3, as for a Split.

// repairPiece is a new segment. Its offsets, and the corrupt ones that follow them, end at end.
type repairPiece struct {
	*cleanedGroup
	end ident.Offset
}

// Write stores the accepted batches. Once the repair is complete, it also copies the rest of the corrupt segment, and
// makes all files durable.
func (r *Repair) Write() error {
	if len(r.pieces) == 0 {
		if err := r.run.removeLeftovers(); err != nil {
			return err
		}
		if err := r.addPiece(r.base, r.hole.to, r.bytes); err != nil {
			return err
		}
	}
	copied := r.pieces[0]
	for rest := r.accepted; len(rest) > 0; {
		raw, after, _, err := batch.Next(rest)
		if err == nil {
			err = copied.add(raw, raw, 0)
		}
		if err != nil {
			return err
		}
		rest = after
	}
	// End with a partial copy, rather than fail on a next one for which there may be no room.
	r.complete = r.complete || r.bytes+2*int64(len(r.accepted)) > copied.limit
	r.accepted = nil
	if !r.complete {
		return nil
	}
	if r.transactional {
		copied.omitIndex()
	}
	if err := r.writeRest(); err != nil {
		return err
	}
	return r.finishPieces()
}

// addPiece begins a piece that gets at least so many bytes. It fails before any is written if they cannot fit, because
// every later attempt would write them again.
func (r *Repair) addPiece(base, end ident.Offset, bytes int64) error {
	g := r.run.newGroup(base, 0, 1)
	r.pieces = append(r.pieces, repairPiece{g, end})
	if err := g.create(bytes); err != nil {
		return err
	}
	return g.fits(bytes)
}

// writeRest copies each run of intact batches after the hole to a piece of its own.
func (r *Repair) writeRest() error {
	source := r.source()
	later := r.damage[slices.IndexFunc(r.damage, func(b bad) bool { return b.pos == r.hole.pos && b.from == r.hole.from }):]
	for i, b := range later {
		r.pieces[len(r.pieces)-1].end = b.to
		run := source
		if i+1 < len(later) {
			run.size = later[i+1].pos
		}
		if b.end >= run.size {
			continue
		}
		if err := r.addPiece(b.to, source.next, run.size-b.end); err != nil {
			return err
		}
		piece := r.pieces[len(r.pieces)-1]
		err := r.run.eachFrom(run, b.end, b.to, func(raw []byte, _ batch.Header, pos int64, _ bool) error {
			return piece.add(raw, raw, pos)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// finishPieces gives each piece its entries of the abort index, including those whose markers are still corrupt.
func (r *Repair) finishPieces() error {
	aborts := r.run.aborts[r.source().segment].Reader()
	defer aborts.Close()
	for _, p := range r.pieces {
		for {
			c, ok, err := aborts.Peek()
			if err != nil {
				return err
			}
			if !ok || c.Marker >= p.end {
				break
			}
			aborts.Skip()
			if c.Marker < p.extent.base {
				continue
			}
			if err := p.aborts.Add(c); err != nil {
				return err
			}
		}
		if err := p.finish(); err != nil {
			return err
		}
	}
	return nil
}

func (r *Repair) discard() {
	for _, p := range r.pieces {
		p.releaseRoom()
		p.discard()
	}
}

// install replaces the source segment, after the other parts of the log have prepared for the copy's records.
func (r *Repair) install() error {
	l := r.log
	for _, p := range r.pieces {
		p.releaseRoom()
	}
	if r.compaction.gaps {
		if err := l.gaps.record(); err != nil {
			return err
		}
	}
	if l.gaps.possible() {
		if err := l.compactor.beforeSplice(r.compaction, r.base); err != nil {
			return err
		}
	}
	if err := l.leaderEpochs.replaceBetween(r.base, r.next, r.epochs); err != nil {
		return err
	}
	if err := l.seals.complete(r.run.end); err != nil {
		return err
	}
	spliced, err := l.replayer.beforeSplice(r.base, r.next)
	if err != nil {
		return err
	}
	copied, err := r.swap()
	if err != nil {
		return err
	}
	if err := l.corruption.save(); err != nil {
		return err
	}
	if err := r.deriveAborts(copied, &spliced); err != nil {
		return err
	}
	if i := slices.Index(l.segments, copied); i > 0 && copied.base <= l.start {
		return l.retention.dropFirst(i, l.start)
	}
	return l.maintainer.settle()
}

// swap performs the 3 steps, and returns the segment of the copy.
func (r *Repair) swap() (*segment, error) {
	l, old := r.log, r.source().segment
	head, err := r.openHead()
	if err != nil {
		return nil, err
	}
	pieces := make([]*segment, len(r.pieces))
	for i, p := range slices.Backward(r.pieces) {
		pieces[i], err = l.compactor.stage(p.cleanedGroup)
		if err != nil {
			dropAll(append(pieces[i+1:], head), old)
			return nil, err
		}
		s := pieces[i]
		s.next = p.end
		if end := p.extent.next; end < p.end && (i == 0 || old.corruptBetween(end, p.end)) {
			s.next = end
			s.setDamage([]bad{{s.size, s.size, end, p.end, missing(s.base, end, p.end)}})
		}
	}
	l.corruption.inheritSuspicion(old, append([]*segment{head}, pieces...)...)
	// Update the view first, so that readers cannot find the batches in the old file.
	switch head {
	case nil:
		l.replaceSegments(old, 1, pieces...)
		err = l.removeSegments([]*segment{old})
	case old:
		l.corruption.shortened(old)
		old.next = min(old.next, r.base)
		old.setDamage(badBelow(old.damage(), r.base))
		l.segments = slices.Insert(l.segments, slices.Index(l.segments, old)+1, pieces...)
		l.publish(true)
		err = old.aborts.Truncate(r.base)
	default:
		l.replaceSegments(old, 1, append([]*segment{head}, pieces...)...)
		err = head.cutToSize()
	}
	for i, p := range r.pieces {
		if err == nil {
			err = l.compactor.finishSwap(p.cleanedGroup, pieces[i])
		}
	}
	return pieces[0], err
}

// openHead returns what precedes the copy: the source segment if it keeps all its bytes, a shorter one, or nil. Corrupt
// bytes stay if the copy does not begin with their first offset.
func (r *Repair) openHead() (*segment, error) {
	old, cut := r.source().segment, r.hole.pos
	if r.base > r.hole.from {
		cut = r.hole.end
	}
	switch {
	case r.base <= old.base:
		return nil, nil
	case cut >= old.size:
		return old, nil
	}
	return r.log.openHead(old, cut, r.base)
}

// dropAll closes the segments that have not become part of the log.
func dropAll(segments []*segment, except *segment) {
	for _, s := range segments {
		if s != nil && s != except {
			s.drop()
		}
	}
}

// deriveAborts replays the copy if it can change an abort index or the producer state.
func (r *Repair) deriveAborts(copied *segment, spliced *offsetMark) error {
	l := r.log
	if r.transactional {
		copied.aborts.MarkStale()
	}
	if !spliced.exists && !slices.ContainsFunc(l.segments, hasStaleAborts) {
		return nil
	}
	err := l.abortFinder.replay(func() error { return l.replayer.rebuildSpliced(spliced, nil) })
	if err != nil || !r.transactional {
		return err
	}
	copied.indexDirty = true
	l.dirDirty = true
	return copied.writeIndexFiles(r.pieces[0].indexes)
}
