package kafkaapi

import (
	"context"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

// Transactions is the transaction coordinator. coordinator.Transactions documents the methods.
type Transactions interface {
	finder
	transactionVerifier
	Do(id string, f func(*txn.Shard, txn.Time)) *kerr.Error
	Each(f func(*txn.Shard, txn.Time)) (loading int)
	Add(ctx context.Context, r txn.Request, partitions []txn.Partition) *kerr.Error
}

// transactionHandler serves InitProducerId and the APIs that open, extend, end and describe transactions.
type transactionHandler struct {
	image        func() *metadata.Image
	transactions Transactions
	// groups stores the offsets that a transaction commits.
	groups      Groups
	producerIDs *producerIDs
	clock       loop.Clock
	logger      *slog.Logger
}

// transactionsDisabled is the message for clients of a cluster that predates transactions.
const transactionsDisabled = "transactions are not enabled in this cluster; set spec.transactions.version to 2 in its ReplicaSet, or unset transactional.id"

// transactionVersions has the first version of each API with a given behaviour.
var transactionVersions = map[kmsg.Key]struct {
	// fenced: the client knows PRODUCER_FENCED (KIP-588). abortable: it knows TRANSACTION_ABORTABLE. tv2: it uses TV2 (KIP-890).
	fenced, abortable, tv2 int16
}{
	kmsg.Produce:            {abortable: 11, tv2: 12},
	kmsg.InitProducerID:     {fenced: 4},
	kmsg.AddPartitionsToTxn: {fenced: 2, tv2: 4},
	kmsg.AddOffsetsToTxn:    {fenced: 2},
	kmsg.EndTxn:             {fenced: 2, tv2: 5},
	kmsg.TxnOffsetCommit:    {abortable: 4, tv2: 5},
}

// transactionCode returns the code of an error that may be nil, in terms that the request's version has.
func transactionCode(req *wire.Request, err *kerr.Error) int16 {
	switch since := transactionVersions[kmsg.Key(req.Key)]; {
	case err == nil:
		return 0
	case err == kerr.ProducerFenced && req.Version < since.fenced:
		return kerr.InvalidProducerEpoch.Code
	case err == kerr.TransactionAbortable && req.Version < since.abortable:
		return kerr.InvalidTxnState.Code
	}
	return err.Code
}

// transactionRequest identifies a sender. As in Kafka, the request's version selects the protocol, whatever the cluster's level.
func transactionRequest(req *wire.Request, id string, producerID int64, epoch int16) txn.Request {
	r := txn.Request{ID: id, Producer: txn.Producer{ID: producerID, Epoch: epoch}}
	if since := transactionVersions[kmsg.Key(req.Key)].tv2; since > 0 && req.Version >= since {
		r.Version = txn.TV2
	}
	return r
}

func transactionResource(id string) wire.Resource {
	return wire.Resource{Type: wire.ResourceTransactionalID, Name: id}
}

// authorizeTransaction returns an error unless the client may perform an operation on a transactional id.
func authorizeTransaction(req *wire.Request, op wire.Operation, id string) *kerr.Error {
	if !req.Authorize(op, transactionResource(id)) {
		return kerr.TransactionalIDAuthorizationFailed
	}
	return nil
}

// withTransaction authorizes an operation on a transactional id and calls f with its shard. It returns an error if it did not
// call f.
func (h *transactionHandler) withTransaction(req *wire.Request, op wire.Operation, id string, f func(*txn.Shard, txn.Time)) *kerr.Error {
	if code := authorizeTransaction(req, op, id); code != nil {
		return code
	}
	return h.transactions.Do(id, f)
}

// initTransactions serves InitProducerId with a transactional id.
func (h *transactionHandler) initTransactions(req *wire.Request, body *kmsg.InitProducerIDRequest) {
	reply := func(p *txn.Producer, code *kerr.Error) {
		if code != nil {
			p = &txn.NoProducer
		}
		req.Reply(&kmsg.InitProducerIDResponse{ErrorCode: transactionCode(req, code), ProducerID: p.ID, ProducerEpoch: p.Epoch})
	}
	r := txn.InitRequest{
		ID: *body.TransactionalID, Owner: journal.OwnerName(req.Principal.String()), TimeoutMillis: body.TransactionTimeoutMillis,
		Current: txn.Producer{ID: body.ProducerID, Epoch: body.ProducerEpoch},
	}
	switch code := authorizeTransaction(req, wire.OpWrite, r.ID); {
	case code != nil:
		reply(nil, code)
	case r.ID == "" || (body.ProducerID == -1) != (body.ProducerEpoch == -1):
		reply(nil, kerr.InvalidRequest)
	case !coordinatortopic.TransactionsEnabled(h.image()):
		reply(nil, kerr.UnsupportedVersion)
	default:
		h.producerIDs.prepare(req.Context())
		if code := h.transactions.Do(r.ID, func(s *txn.Shard, now txn.Time) { s.Init(now, r, reply) }); code != nil {
			reply(nil, code)
		}
	}
}

func (h *transactionHandler) endTxn(req *wire.Request) {
	body := req.Body.(*kmsg.EndTxnRequest)
	reply := func(p *txn.Producer, code *kerr.Error) {
		if code != nil {
			p = &txn.NoProducer
		}
		req.Reply(&kmsg.EndTxnResponse{ErrorCode: transactionCode(req, code), ProducerID: p.ID, ProducerEpoch: p.Epoch})
	}
	r := transactionRequest(req, body.TransactionalID, body.ProducerID, body.ProducerEpoch)
	if code := h.withTransaction(req, wire.OpWrite, r.ID, func(s *txn.Shard, now txn.Time) { s.End(now, r, body.Commit, reply) }); code != nil {
		reply(nil, code)
	}
}
