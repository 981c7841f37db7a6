package log

import (
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// gapSearchBytes is how much of the log is searched for a gap behind a producer's last batch, under the owner's lock.
const gapSearchBytes = 4 << 20

// ChecksSequence reports whether the log knows the sequence number that must precede a batch of an idempotent producer.
// If not, it appends the batch whatever its sequence number. It belongs to the log's owner.
func (l *Log) ChecksSequence(h batch.Header) bool {
	s := l.producers.byID[h.ProducerID]
	return s != nil && (s.n > 0 || s.epoch != h.ProducerEpoch) && !l.outdated(s, h)
}

// forgetOutdated drops the sequence numbers that are outdated by the batches of l.headers, and reports whether it did.
func (l *Log) forgetOutdated() (forgot bool) {
	for _, h := range l.headers {
		if s := l.producers.byID[h.ProducerID]; s != nil && l.outdated(s, h) {
			s.epoch, s.n, s.whole, forgot = h.ProducerEpoch, 0, true, true
		}
	}
	return forgot
}

// outdated reports whether a batch skips sequence numbers that compaction may have removed before this log saw them.
//
// Once a producer's state has expired, compaction removes its last batches but keeps earlier ones whose keys are current. A
// replica that copies or replays such a log takes an earlier batch for the last one, and would reject the producer's next
// batch, which the original accepts.
func (l *Log) outdated(s *producer, h batch.Header) bool {
	if !l.gaps || s.n == 0 || h.IsControl() || h.ProducerEpoch < s.epoch {
		return false
	}
	last := s.batches[s.n-1]
	skips := h.BaseSequence != 0
	if h.ProducerEpoch == s.epoch {
		skipped := (h.BaseSequence - last.lastSequence - 1) & (1<<31 - 1)
		skips = skipped > 0 && skipped < 1<<30
	}
	from, to := max(last.last+1, s.noGapBelow), l.producers.seenFrom
	if !skips || from >= to {
		return false
	}
	if s.gapAfterLast || !l.contiguous(from, to) {
		s.gapAfterLast = true // or each retry would search again
		return true
	}
	s.noGapBelow = to
	return false
}

// contiguous reports whether the log is known to have a batch for every offset in a range.
func (l *Log) contiguous(from, to ident.Offset) bool {
	budget := gapSearchBytes
	for _, s := range l.segments {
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
			from, budget = h.NextOffset(), budget-h.Size()
			return from < to && budget > 0, nil
		})
		f.release()
		if err != nil || from >= to || from < s.next || budget <= 0 {
			break
		}
	}
	return from >= to
}
