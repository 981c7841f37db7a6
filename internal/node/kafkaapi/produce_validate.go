package kafkaapi

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/share"
)

// zstdProduceVersion is the first version of Produce that may carry zstd (KIP-110).
const zstdProduceVersion = 7

// maxRecordErrors is how many invalid records a response lists, beyond the first of each batch. Without it, a request of
// small compressed batches would get a response many times its size.
const maxRecordErrors = 2 * batch.MaxRecordErrors

// produceError rejects a valid batch with a specific error code.
type produceError struct {
	code    *kerr.Error
	message string
}

func (e *produceError) Error() string { return e.message }

// validateAhead validates the batches up to the first that needs recompression, whose result holds memory until it is
// appended. Later batches must not use up the request's decompression budget first, or no retry would append anything.
func (op *produceOp) validateAhead() {
	for ; op.validated < len(op.partitions); op.validated++ {
		p := &op.partitions[op.validated]
		if p.replica == nil {
			continue
		}
		rules := op.rules(p.replica)
		if needsRecompression(p.records, rules.Compression) {
			return
		}
		var err error
		if p.valid, err = op.validate(p.records, rules); err != nil {
			op.reject(op.validated, p.records, err)
			p.forgetBatch()
		}
	}
}

// rules returns the topic configs that a batch must satisfy. Brokers produce nothing but dead letters.
func (op *produceOp) rules(r *replicas.Replica) batch.Rules {
	if op.req.Listener == wire.Internal {
		return share.LetterRules(r.ProduceRules())
	}
	return r.ProduceRules()
}

func needsRecompression(records []byte, target batch.Target) bool {
	if !target.Enabled {
		return false
	}
	h, err := batch.ParseHeader(records)
	return err == nil && h.Compression() != target.Codec
}

// validate checks the batch of one partition and converts it to the topic's codec. It may block. The caller releases the
// result.
func (op *produceOp) validate(records []byte, rules batch.Rules) (batch.Validated, error) {
	valid, err := batch.Validate(records, rules, op.job)
	switch h := valid.Header(); {
	case err != nil:
	case h.Compression() == batch.Zstd && op.req.Version < zstdProduceVersion:
		err = &produceError{kerr.UnsupportedCompressionType, fmt.Sprintf("zstd requires Produce version %d or later", zstdProduceVersion)}
	case h.IsTransactional() && !op.transactional:
		err = &produceError{kerr.TransactionalIDAuthorizationFailed, "a transactional batch requires a transactional id"}
	case h.HasProducer():
		err = op.handler.producerIDs.check(op.req.Context(), h.ProducerID, !op.timedOut)
	}
	if err != nil {
		return batch.Validated{}, err
	}
	return valid.Recompress(rules, op.job)
}

// reject completes a partition with an error of validate.
func (op *produceOp) reject(index int, records []byte, err error) {
	op.noteRejected(index, records)
	result := exec.Rejected(err)
	if e, ok := errors.AsType[*produceError](err); ok {
		result.Code = replication.Code(e.code.Code)
	}
	if e, ok := errors.AsType[*batch.InvalidRecordsError](err); ok {
		op.listInvalid(index, e.Records)
	}
	if result.Code == replication.RequestTimedOut && !op.timedOut {
		// The pipelined requests would wait as well, only to be rejected as out of order. After a reconnect the producer
		// retries them in order.
		op.timedOut = true
		op.req.CloseAfterReply(err)
	}
	op.handler.metrics.rejected.WithLabelValues(kerr.TypedErrorForCode(int16(result.Code)).Message).Inc()
	op.complete(index, result, nil)
}

func (op *produceOp) listInvalid(index int, invalid []batch.RecordError) {
	listed := make([]kmsg.ProduceResponseTopicPartitionErrorRecord, min(len(invalid), 1+maxRecordErrors-op.recordErrors))
	op.recordErrors += len(listed) - 1
	for i := range listed {
		listed[i].RelativeOffset = invalid[i].Index
		listed[i].ErrorMessage = new(invalid[i].Error())
	}
	op.mu.Lock()
	defer op.mu.Unlock()
	op.partitions[index].result.ErrorRecords = listed
}
