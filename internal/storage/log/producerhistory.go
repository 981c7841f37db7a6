package log

import (
	"errors"

	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// HasGaps reports whether offsets are known to be missing between any batches.
func (rp *replayer) HasGaps() bool { return rp.gaps.seen }

// gapSearchBytes is how much of the log is searched for a gap behind a producer's last batch, under the owner's lock.
const gapSearchBytes = 4 << 20

// Contiguous reports whether the log is known to have a batch for every offset in a range.
func (rp *replayer) Contiguous(from, to ident.Offset) bool {
	budget := gapSearchBytes
	for _, s := range rp.segments {
		if s.next <= from {
			continue
		}
		if s.base > from || s.lost(s.size) {
			return false
		}
		pos, _, err := s.locate(s.size, from)
		if err != nil {
			return false
		}
		f, err := s.acquire()
		if err != nil {
			return false
		}
		err = s.eachHeader(f.file, pos, s.size, func(h batch.Header, _ int64) (bool, error) {
			if h.BaseOffset > from {
				return false, nil
			}
			from = h.NextOffset()
			budget -= h.Size()
			return from < to && budget > 0, nil
		})
		f.release()
		if err != nil || from >= to || from < s.next || budget <= 0 {
			break
		}
	}
	return from >= to
}

// How far back BatchesBefore searches: at first, and at most.
const (
	recallFirstBytes = 16 << 10
	recallBytes      = 64 << 20
)

// BatchesBefore returns up to n of the last batches of a producer epoch below an offset. It finds fewer in a corrupt
// log.
func (rp *replayer) BatchesBefore(
	of producerstate.Epoch, before ident.Offset, n int,
) (older []producerstate.Batch, err error) {
	// Batches that were in flight together are close together. Start small, because the search blocks all appends.
	for budget := int64(recallFirstBytes); ; budget *= 8 {
		older, err = rp.batchesWithin(of, before, n, budget)
		if err != nil || len(older) == n || len(older) > 0 && older[0].FirstSequence == 0 ||
			budget >= min(recallBytes, rp.view.Load().size()) {
			return older, err
		}
	}
}

// batchesWithin is BatchesBefore within about budget bytes of the log.
func (rp *replayer) batchesWithin(
	of producerstate.Epoch, before ident.Offset, n int, budget int64,
) (older []producerstate.Batch, err error) {
	for i := len(rp.segments) - 1; i >= 0 && n > 0 && budget > 0; i-- {
		segment := rp.segments[i]
		if segment.base >= before || segment.lost(segment.size) {
			continue
		}
		found, read, err := segment.batchesOf(of, before, budget)
		switch {
		case isCorrupt(err), errors.Is(err, errIndexWrong):
			return older, nil
		case err != nil:
			return nil, err
		}
		found = found[max(0, len(found)-n):]
		older = append(found, older...)
		n -= len(found)
		budget -= max(read, 1)
		before = segment.base
	}
	return older, nil
}

func (s *segment) batchesOf(
	of producerstate.Epoch, before ident.Offset, budget int64,
) (found []producerstate.Batch, read int64, err error) {
	end := s.size
	if before < s.next {
		end, _, err = s.locate(s.size, before)
		if err != nil {
			return nil, 0, err
		}
	}
	from := int64(0)
	if err := s.lookUp(s.size, func(_ vfs.File, x *indexes) error {
		from = x.floorPos(max(0, end-budget))
		return nil
	}); err != nil {
		return nil, 0, err
	}
	f, err := s.acquire()
	if err != nil {
		return nil, 0, err
	}
	defer f.release()
	err = s.eachHeader(f.file, from, end, func(h batch.Header, _ int64) (bool, error) {
		if h.ProducerID == of.ProducerID && h.ProducerEpoch == of.ProducerEpoch &&
			!h.IsControl() && h.LastOffset() < before {
			found = append(found, producerstate.BatchOf(h))
		}
		return true, nil
	})
	return found, end - from, err
}
