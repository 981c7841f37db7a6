package producerstate

import (
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// History searches the stored batches. The state consults it only when a batch seems out of order.
type History interface {
	// HasGaps reports whether offsets are known to be missing between any batches.
	HasGaps() bool
	// Contiguous reports whether the log is known to have a batch for every offset in a range.
	Contiguous(from, to ident.Offset) bool
	// BatchesBefore returns up to n of the last batches of a producer epoch below an offset, the oldest first.
	BatchesBefore(of Epoch, before ident.Offset, n int) ([]Batch, error)
}

// Epoch identifies one epoch of a producer.
type Epoch struct {
	ProducerID    int64
	ProducerEpoch int16
}

// MissedBelow records that compaction has removed batches below an offset before this replica could copy them.
func (p *State) MissedBelow(o ident.Offset) { p.seenFrom = o }

// ChecksSequence reports whether the sequence number that must precede a batch is known.
func (p *State) ChecksSequence(h batch.Header, history History) bool {
	s := p.byID[h.ProducerID]
	return s != nil && (s.n > 0 || s.epoch != h.ProducerEpoch) && !p.outdated(s, h, history)
}

// Recall searches the log for the earlier batches of the producers in headers, and reports whether it found any. A
// snapshot lacks them if Kafka or an earlier release wrote it, or beyond maxProducerHistories. The search runs once for
// each producer, when a batch seems out of order, because it would otherwise cost a read of every log at each start.
//
// Kafka returns OUT_OF_ORDER_SEQUENCE_NUMBER to a client that repeats such a batch, and the client writes it a second
// time under a new producer epoch or id.
func (p *State) Recall(headers []batch.Header, history History) (more bool, err error) {
	for i := range headers {
		h := &headers[i]
		s := p.byID[h.ProducerID]
		if !h.HasProducer() || s == nil || s.complete || s.n == 0 || s.epoch != h.ProducerEpoch {
			continue
		}
		s.complete = true
		older, err := history.BatchesBefore(Epoch{s.id, s.epoch}, s.batches[0].First, KeptBatches-s.n)
		if err != nil {
			return more, err
		}
		if n := len(older); n > 0 {
			copy(s.batches[n:], s.batches[:s.n])
			copy(s.batches[:], older)
			s.n += n
			more = true
		}
	}
	return more, nil
}

// ForgetOutdated drops the sequence numbers that are outdated by the batches of headers, and reports whether it did.
func (p *State) ForgetOutdated(headers []batch.Header, history History) (forgot bool) {
	for _, h := range headers {
		if s := p.byID[h.ProducerID]; s != nil && p.outdated(s, h, history) {
			s.forgetBatches(h.ProducerEpoch)
			forgot = true
		}
	}
	return forgot
}

// outdated reports whether a batch skips sequence numbers that compaction may have removed before this log saw them.
//
// Once a producer's state has expired, compaction removes its last batches but keeps earlier ones whose keys are
// current. A replica that copies or replays such a log takes an earlier batch for the last one, and would reject the
// producer's next batch, which the original accepts.
func (p *State) outdated(s *producer, h batch.Header, history History) bool {
	if !history.HasGaps() || s.n == 0 || h.IsControl() || h.ProducerEpoch < s.epoch {
		return false
	}
	last := s.batches[s.n-1]
	skips := h.BaseSequence != 0
	if h.ProducerEpoch == s.epoch {
		skipped := (h.BaseSequence - last.LastSequence - 1) & (1<<31 - 1)
		skips = skipped > 0 && skipped < 1<<30
	}
	from, to := max(last.Last+1, s.noGapBelow), p.seenFrom
	if !skips || from >= to {
		return false
	}
	if s.gapAfterLast || !history.Contiguous(from, to) {
		s.gapAfterLast = true // or each retry would search again
		return true
	}
	s.noGapBelow = to
	return false
}
