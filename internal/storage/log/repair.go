package log

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// The errors of a Repair that leave the log usable, besides ErrOtherCompaction, ErrNoRoom and a CorruptError.
var (
	// ErrRepairMustWait reports that the corrupt segment is not flushed yet, or that the log is being compacted.
	ErrRepairMustWait = errors.New("the corrupt segment cannot be replaced yet")
	// ErrOtherHistory reports a copy whose records may not be the ones that the log has lost.
	ErrOtherHistory = errors.New("the copy does not continue this log")
)

// Copy is what another replica or the bucket has from an offset on.
type Copy struct {
	Batches []byte
	// HighWatermark ends the records that the source knows to be committed.
	HighWatermark ident.Offset
	// Matched is set if the source is known to have every intact record of this log, as a follower's leader is.
	Matched bool
	// Compaction is nil if the source has not described its compaction.
	Compaction *CompactionState
}

// Repair replaces a corrupt range, or a part of it, with a copy. The log keeps all its intact records.
//
//	r := l.BeginRepair(from, ...)
//	for !r.Complete() { fetch a copy from r.Next(); r.Accept(copy), or else r.Stop(); r.Write() }
//	r.End(err)
//
// If the first copy is not accepted, Abandon replaces Stop, Write and End.
// Write may run concurrently with the log's owner; the other methods belong to the owner. One Repair adds at most one
// segment of copied records. It counts as the log's compaction run, because the files of the two must not meet.
// repairswap.go describes how it replaces files.
type Repair struct {
	log *Log
	run *Clean
	// damage is that of the source segment at the beginning, and hole the range to be replaced.
	damage []bad
	hole   bad
	// disputed is the header at the hole's position, if that can be read.
	disputed batch.Header

	// The copy has the offsets from base up to next. accepted has those of its batches that are not written yet.
	base, next ident.Offset
	bytes      int64
	accepted   []byte
	complete   bool

	epochs        []epoch.Entry // of the copy
	lastEpoch     ident.Epoch   // of the last batch before next, or UnknownEpoch
	compaction    splice
	transactional bool

	pieces []repairPiece // the copy, and then the intact batches that follow it in the source segment
}

// BeginRepair prepares to replace the corrupt records from an offset on, or returns nil if that offset is not corrupt.
// It seals their segment. It uses neither options.Map nor options.Job.
func (l *Log) BeginRepair(from ident.Offset, options CleanOptions) (*Repair, error) {
	s := l.holding(from)
	damage := s.damage()
	i := slices.IndexFunc(damage, func(b bad) bool { return b.from <= from && from < b.to })
	if l.err != nil || i < 0 || from < l.start {
		return nil, l.err
	}
	if s == l.active() {
		if err := l.Roll(); err != nil {
			return nil, err
		}
	}
	if l.compactor.run != nil || damage[i].to > l.FlushedOffset() || s.dirty || l.flusher.syncing(s) {
		return nil, ErrRepairMustWait
	}
	r := &Repair{
		log: l, run: l.compactor.beginRepair(options, s), damage: damage, hole: damage[i],
		base: from, next: from, lastEpoch: ident.UnknownEpoch,
	}
	if h, err := s.headerAt(r.hole.pos, s.size); err == nil {
		r.disputed = h
	}
	if before, known := l.EpochAt(r.hole.from - 1); known {
		r.lastEpoch = before
	}
	return r, nil
}

// Next returns the offset from which the repair needs a copy.
func (r *Repair) Next() ident.Offset { return r.next }

// Complete reports whether the repair takes no further copy. The next Write is then the last.
func (r *Repair) Complete() bool { return r.complete }

// Stop completes the repair with what it has accepted.
func (r *Repair) Stop() { r.complete = true }

// Abandon ends a repair that has accepted nothing.
func (r *Repair) Abandon() { r.log.compactor.endRepair() }

// Accept verifies a copy that was read from Next, and takes the batches that belong in the corrupt range. It keeps
// c.Batches until the next Write. After an error it has taken none.
func (r *Repair) Accept(c Copy) error {
	v, err := r.verify(c)
	if v.next == r.next {
		return err
	}
	spliced, err := r.log.compactor.splice(r.compaction, v.base, v.next, v.gaps, c.Compaction, c.Matched)
	if err != nil {
		return err
	}
	r.compaction = spliced
	r.base = v.base
	r.next = v.next
	r.lastEpoch = v.lastEpoch
	r.epochs = append(r.epochs, v.epochs...)
	r.transactional = r.transactional || v.transactional
	r.accepted = slices.Concat(c.Batches[:v.bytes], v.filler)
	r.bytes += int64(len(r.accepted))
	r.complete = r.next == r.hole.to || r.bytes+int64(len(c.Batches)) > r.run.settings.SegmentBytes
	return nil
}

// AcceptLoss completes a repair with empty batches up to an offset, or to the end of the corrupt range, instead of a copy.
// There is one for each leader epoch, so the log keeps its history. Their timestamp is 0, so they never delay retention.
func (r *Repair) AcceptLoss(to ident.Offset) error {
	to = min(to, r.hole.to, r.next+math.MaxInt32)
	c := Copy{HighWatermark: to, Compaction: &CompactionState{PurgedBelow: maxOffset}} // It has no value and removes no tombstone.
	from, current := r.next, max(r.lastEpoch, 0)
	for _, e := range append(r.log.epochs.Entries(), epoch.Entry{Start: to}) {
		if end := min(e.Start, to); end > from {
			h := batch.Header{
				BaseOffset: from, LastOffsetDelta: int32(end - from - 1), LeaderEpoch: current,
				ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1,
			}
			c.Batches, from = append(c.Batches, h.Emptied(nil)...), end
		}
		current = e.Epoch
	}
	err := r.Accept(c)
	r.Stop()
	return err
}

// verifiedCopy describes the leading batches of a Copy that a Repair can use.
type verifiedCopy struct {
	base, next    ident.Offset // of the repair with these batches
	bytes         int
	epochs        []epoch.Entry
	lastEpoch     ident.Epoch
	gaps          bool // compaction has removed records
	transactional bool
	// filler is an empty batch at the range's last offset if compaction has removed that from the copy. A segment must
	// end where the next one begins (invariant 2).
	filler []byte
}

// verify returns the usable batches of a copy, and the reason why the next one is not.
func (r *Repair) verify(c Copy) (verifiedCopy, error) {
	v := verifiedCopy{base: r.base, next: r.next, lastEpoch: r.lastEpoch}
	for v.next < r.hole.to {
		raw, _, h, err := batch.Next(c.Batches[v.bytes:])
		if err == nil {
			err = batch.VerifyCRC(raw, h)
		}
		if err != nil {
			return v, fmt.Errorf("the copy of offset %d: %w", v.next, err)
		}
		beyond := h.BaseOffset >= r.hole.to
		if beyond {
			h = r.fillerAfter(v.lastEpoch)
		}
		// The log start can lie within a batch, and so can that of the source.
		begins := h.BaseOffset >= v.next || r.bytes == 0 && v.bytes == 0 && r.mayBeginAt(h.BaseOffset)
		ends := h.NextOffset() > v.next && h.NextOffset() <= r.hole.to && h.LastOffset()-v.base <= math.MaxInt32
		if !begins || !ends || h.LeaderEpoch < v.lastEpoch || !beyond && !r.sameHistory(h, c) {
			return v, fmt.Errorf("%w: it has the offsets %d to %d in leader epoch %d",
				ErrOtherHistory, h.BaseOffset, h.LastOffset(), h.LeaderEpoch)
		}
		if beyond {
			v.filler = h.Emptied(nil)
		} else {
			v.bytes += len(raw)
		}
		if h.LeaderEpoch > v.lastEpoch || v.next == r.next {
			v.epochs = append(v.epochs, epoch.Entry{Epoch: h.LeaderEpoch, Start: h.BaseOffset})
		}
		v.gaps = v.gaps || h.BaseOffset > v.next || h.NumRecords <= h.LastOffsetDelta
		v.transactional = v.transactional || h.IsTransactional()
		v.base = min(v.base, h.BaseOffset)
		v.next = h.NextOffset()
		v.lastEpoch = h.LeaderEpoch
	}
	return v, nil
}

func (r *Repair) mayBeginAt(o ident.Offset) bool {
	return o >= r.hole.from || r.hole.pos == 0 && r.source().segment == r.log.segments[0]
}

// fillerAfter returns the header of verifiedCopy.filler. Compaction keeps the first batch of each leader epoch, so the
// filler continues the previous one. Its timestamp is 0, so it never delays retention.
func (r *Repair) fillerAfter(previous ident.Epoch) batch.Header {
	last := r.hole.to - 1
	if listed, known := r.log.EpochAt(last); known && previous == ident.UnknownEpoch {
		previous = listed
	}
	return batch.Header{BaseOffset: last, LeaderEpoch: max(previous, 0), ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
}

// sameHistory reports whether a batch is the one that the log had at its offsets.
//
// Each leader epoch has one leader, so 2 logs that have a record of the same epoch at the same offset agree up to there.
// That proves a batch whose epoch the log lists, or whose header it still stores. It also proves all that precedes a record
// which the source is known to have, even if the list is wrong. Where the list itself is lost, only a committed record
// is unique.
func (r *Repair) sameHistory(h batch.Header, c Copy) bool {
	l := r.log
	following, known := l.EpochAt(r.hole.to)
	if known && r.hole.to < l.EndOffset() {
		if h.LeaderEpoch > following {
			return false
		}
		if c.Matched {
			return true
		}
	}
	listed, known := l.EpochAt(max(h.BaseOffset, l.start))
	guessed := !known || l.corruption.guessed.exists
	return h == r.disputed || known && listed == h.LeaderEpoch || guessed && h.NextOffset() <= c.HighWatermark
}

func (r *Repair) source() segmentView { return r.run.segments[0] }

// End installs what Write has completed, unless that has failed or the segment has changed, and reports whether it did.
// An error is that of Write, which leaves the log usable, or else has poisoned it.
func (r *Repair) End(writeErr error) (done bool, err error) {
	l, source := r.log, r.source()
	l.compactor.endRepair()
	outdated := l.err != nil || r.run.overtaken.Load() || source.gone.Load() || !sameBad(r.damage, source.damage())
	if outdated || writeErr != nil {
		r.discard()
		switch {
		case outdated:
			return false, l.err
		case abortindex.Broken(writeErr) != nil:
			return false, l.abortFinder.repair(&source.aborts)
		}
		return false, writeErr
	}
	if err := r.install(); err != nil {
		return false, l.poison("replace corrupt records", err)
	}
	return true, nil
}

// Replaced returns the offsets and the size of the copy.
func (r *Repair) Replaced() (from, to ident.Offset, bytes int64) { return r.base, r.next, r.bytes }
