package kafkaapi

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

// transactionVerifier is the part of Transactions that Produce uses.
type transactionVerifier interface {
	Verify(ctx context.Context, r txn.Request, partitions []txn.Partition) map[txn.Partition]*kerr.Error
}

// admitTransactional returns the error for all partitions of a Produce request that may not use its transactional id.
func admitTransactional(req *wire.Request, body *kmsg.ProduceRequest, image *metadata.Image) *kerr.Error {
	switch {
	case body.TransactionID == nil || !hasTransactionalBatch(body):
		return nil
	case !coordinatortopic.TransactionsEnabled(image):
		return kerr.TransactionalIDNotFound
	}
	return authorizeTransaction(req, wire.OpWrite, *body.TransactionID)
}

func hasTransactionalBatch(body *kmsg.ProduceRequest) bool {
	for _, t := range body.Topics {
		for _, p := range t.Partitions {
			if h, err := batch.ParseHeader(p.Records); err == nil && h.IsTransactional() {
				return true
			}
		}
	}
	return false
}

// verifyTransaction queries the coordinator about the partitions in which the request begins a transaction, and rejects those that
// it does not confirm. It blocks, so that the connection's later batches stay in order.
func (op *produceOp) verifyTransaction(id string) {
	var (
		r          txn.Request
		indexes    []int
		partitions []txn.Partition
	)
	for i := range op.partitions {
		p := &op.partitions[i]
		h, err := batch.ParseHeader(p.records)
		if err != nil || !h.IsTransactional() {
			continue
		}
		sender := transactionRequest(op.req, id, h.ProducerID, h.ProducerEpoch)
		if r == (txn.Request{}) {
			r = sender
		}
		if sender != r {
			op.rejectUnverified(i, &produceError{kerr.InvalidProducerIDMapping, "the transactional batches of a request must have one producer id and epoch"})
			continue
		}
		verification, needed := p.replica.BeginVerification(h)
		p.verification = verification
		if needed {
			indexes = append(indexes, i)
			partitions = append(partitions, txn.Partition{Topic: p.usage.Name, Index: p.id.Index})
		}
	}
	if len(indexes) == 0 {
		return
	}
	failed := op.handler.transactions.Verify(op.req.Context(), r, partitions)
	for k, i := range indexes {
		if code := failed[partitions[k]]; code != nil {
			op.rejectUnverified(i, verificationError(op.req, r, code))
		} else {
			op.partitions[i].verification.Confirmed = true
			op.partitions[i].verification.NewEpoch = r.Version >= txn.TV2
		}
	}
}

func (op *produceOp) rejectUnverified(index int, err error) {
	p := &op.partitions[index]
	op.reject(index, p.records, err)
	p.valid.Release()
	p.forgetBatch()
}

func verificationError(req *wire.Request, r txn.Request, code *kerr.Error) error {
	switch {
	case code == kerr.CoordinatorNotAvailable, code == kerr.ConcurrentTransactions && r.Version < txn.TV2:
		// As in Kafka, because every client retries this code.
		return &produceError{kerr.NotEnoughReplicas, "the transaction could not be verified: " + code.Message}
	case code == kerr.TransactionAbortable:
		return &produceError{kerr.TypedErrorForCode(transactionCode(req, code)), "the partition is not in the producer's open transaction"}
	case code == kerr.PolicyViolation:
		return &produceError{code, "the transaction has too many partitions; split it"}
	}
	return &produceError{code, code.Description}
}
