package log

import (
	"errors"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// How far back recall looks: at first, and at most.
const (
	recallFirstBytes = 16 << 10
	recallBytes      = 64 << 20
)

// recall searches the log for the earlier batches of the producers in l.headers, and reports whether it found any. A snapshot
// lacks them if Kafka or an earlier release wrote it, or beyond maxProducerHistories. The search runs once for each producer,
// when a batch seems out of order, because it would otherwise cost a read of every log at each start.
//
// Kafka answers OUT_OF_ORDER_SEQUENCE_NUMBER to a client that repeats such a batch, and the client writes it a second
// time under a new producer epoch or id.
func (l *Log) recall() (more bool, err error) {
	for i := range l.headers {
		h := &l.headers[i]
		s := l.producers.byID[h.ProducerID]
		if !h.HasProducer() || s == nil || s.whole || s.n == 0 || s.epoch != h.ProducerEpoch {
			continue
		}
		s.whole = true
		older, err := l.batchesOf(s, keptBatches-s.n)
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

// batchesOf finds up to n batches of a producer's epoch that lie right before those that are remembered. Where the log is
// damaged it finds fewer.
func (l *Log) batchesOf(s *producer, n int) (older []producerBatch, err error) {
	// What was in flight together lies close together, and all writers of the partition wait meanwhile.
	for budget := int64(recallFirstBytes); ; budget *= 8 {
		older, err = l.batchesWithin(s, n, budget)
		if err != nil || len(older) == n || len(older) > 0 && older[0].firstSequence == 0 || budget >= min(recallBytes, l.Size()) {
			return older, err
		}
	}
}

// batchesWithin is batchesOf for about so many bytes of the log.
func (l *Log) batchesWithin(s *producer, n int, budget int64) (older []producerBatch, err error) {
	before := s.batches[0].first
	for i := len(l.segments) - 1; i >= 0 && n > 0 && budget > 0; i-- {
		segment := l.segments[i]
		if segment.base >= before || segment.lost(segment.size) {
			continue
		}
		found, read, err := segment.batchesOf(s, before, budget)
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

func (s *segment) batchesOf(p *producer, before ident.Offset, budget int64) (found []producerBatch, read int64, err error) {
	end := s.size
	if before < s.next {
		if end, _, err = s.locate(s.size, before); err != nil {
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
		if h.ProducerID == p.id && h.ProducerEpoch == p.epoch && !h.IsControl() && h.LastOffset() < before {
			found = append(found, producerBatch{h.BaseSequence, h.LastSequence(), h.BaseOffset, h.LastOffset(), h.MaxTimestamp})
		}
		return true, nil
	})
	return found, end - from, err
}
