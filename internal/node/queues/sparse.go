package queues

import (
	"errors"
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/share"
)

// sparseBatches offers the batches from which compaction has removed records, so that the removed offsets get no locks.
// librdkafka does not acknowledge a range without any record, which blocks the queue until it reaches the delivery limit.
type sparseBatches struct {
	// newJob is called for the first such batch.
	newJob   func() *compression.Job
	rewriter batch.Rewriter
	buffer   []byte
}

var errAcquisitionDone = errors.New("the acquisition is done")

// offer is Acquisition.Offer for a verified batch. If it cannot decode the batch within its limits, it locks the whole span
// like Kafka, and leaves it to the consumer to report the gaps.
func (s *sparseBatches) offer(a *share.Acquisition, b located, span share.Batch) (include bool) {
	if span.Hidden || b.NumRecords > b.LastOffsetDelta || b.Size() > maxReadBytes {
		return a.Offer(span)
	}
	if s.rewriter.Job == nil {
		s.rewriter.Job = s.newJob()
	}
	encoded, err := s.load(b)
	if err == nil {
		err = s.rewriter.Walk(encoded, b.Header, func(r *batch.RecordView) error {
			if r.Offset >= a.Next && a.Offer(share.Batch{First: r.Offset, Last: r.Offset}) {
				include = true
			}
			if a.Done {
				return errAcquisitionDone
			}
			return nil
		})
	}
	span.Hidden = err == nil // No record follows the last one that was offered.
	return !a.Done && a.Offer(span) || include
}

// load returns the batch, which is valid until the next call.
func (s *sparseBatches) load(b located) ([]byte, error) {
	part := slice(b.segment, b.position, b.position+int64(b.Size()))
	if part.File == nil {
		return part.Bytes, nil
	}
	s.buffer = slices.Grow(s.buffer[:0], b.Size())[:b.Size()]
	if n, err := part.File.ReadAt(s.buffer, part.Offset); n < len(s.buffer) {
		return nil, err
	}
	return s.buffer, nil
}
