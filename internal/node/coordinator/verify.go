package coordinator

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/pkg/txn"
)

const (
	// verifyTimeout limits how long a write waits for its transaction's coordinator.
	verifyTimeout = batchTimeout
	// concurrentWait limits how long a request waits for the markers of its producer's previous transaction.
	concurrentWait = 100 * time.Millisecond
)

// retryConcurrent repeats an attempt for a short time while it reports CONCURRENT_TRANSACTIONS. The markers have then outlasted
// the coordinator's own wait, but a producer would back off for much longer than they usually take.
func retryConcurrent(ctx context.Context, attempt func() (concurrent bool)) {
	started := time.Now()
	for attempt() {
		waited := time.Since(started)
		if waited >= concurrentWait {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(max(waited/2, 500*time.Microsecond)):
		}
	}
}

type verifyEntry = kmsg.AddPartitionsToTxnRequestTransaction

// verifier queries coordinators about the transactions that begin in this broker's partitions.
type verifier struct {
	batcher  *batcher[string, verifyEntry]
	topic    *stateTopic
	logger   *slog.Logger
	metrics  *TransactionMetrics
	warnings rate.Sometimes
}

func newVerifier(p peers, topic *stateTopic, logger *slog.Logger, metrics *TransactionMetrics) *verifier {
	return &verifier{
		batcher: newBatcher(p, "verify", encodeVerifications, decodeVerifications), topic: topic, logger: logger, metrics: metrics,
		warnings: rate.Sometimes{Interval: 10 * time.Second},
	}
}

func (v *verifier) verify(ctx context.Context, r txn.Request, partitions []txn.Partition) (failed map[txn.Partition]*kerr.Error) {
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	defer context.AfterFunc(v.batcher.ctx, cancel)()
	entry := verifyEntry{TransactionalID: r.ID, ProducerID: r.Producer.ID, ProducerEpoch: r.Producer.Epoch, VerifyOnly: r.Version < txn.TV2}
	for topic, indexes := range txn.ByTopic(partitions) {
		entry.Topics = append(entry.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic{Topic: topic, Partitions: indexes})
	}
	retryConcurrent(ctx, func() bool {
		failed = unconfirmed(partitions, v.query(ctx, entry, len(partitions)))
		// In the old protocol, the client has added the partition after those markers. So these end the batch's own transaction.
		return r.Version >= txn.TV2 && slices.Contains(slices.Collect(maps.Values(failed)), kerr.ConcurrentTransactions)
	})
	for _, code := range failed {
		v.metrics.unverified.WithLabelValues(code.Message).Inc()
	}
	return failed
}

// query returns nil if the coordinator does not respond.
func (v *verifier) query(ctx context.Context, entry verifyEntry, partitions int) partitionCodes {
	image := v.batcher.image()
	leader, _ := v.topic.coordinator(image, entry.TransactionalID)
	address, known := InternalAddress(image, leader)
	if !known {
		return nil
	}
	result := make(chan partitionCodes, 1)
	v.batcher.add(address, call[string, verifyEntry]{
		ctx: ctx, key: entry.TransactionalID, entry: entry, weight: partitions + len(entry.TransactionalID)/128,
		done: func(codes partitionCodes, err error) {
			if result <- codes; err != nil {
				v.warnings.Do(func() {
					v.logger.Warn("failed to verify a transaction with its coordinator; the producer will retry", "coordinator", leader, "error", err)
				})
			}
		},
	})
	select {
	case <-ctx.Done():
		return nil
	case codes := <-result:
		return codes
	}
}

// unconfirmed converts a coordinator's response to the errors of Transactions.Verify.
func unconfirmed(partitions []txn.Partition, codes partitionCodes) map[txn.Partition]*kerr.Error {
	failed := map[txn.Partition]*kerr.Error{}
	for _, p := range partitions {
		code, listed := codes[p]
		switch err := kerr.TypedErrorForCode(code); {
		case listed && code == 0:
		case err == kerr.ProducerFenced:
			failed[p] = kerr.InvalidProducerEpoch // after which a client can abort and continue (KIP-588)
		case err == kerr.ConcurrentTransactions:
			failed[p] = err
		case !listed || err.Retriable || err == kerr.OperationNotAttempted: // the coordinator's metadata may lack a new topic
			failed[p] = kerr.CoordinatorNotAvailable
		default:
			failed[p] = err
		}
	}
	return failed
}

func encodeVerifications(entries []verifyEntry) kmsg.Request {
	return &kmsg.AddPartitionsToTxnRequest{Transactions: entries}
}

func decodeVerifications(response kmsg.Response) (map[string]partitionCodes, error) {
	body, results := response.(*kmsg.AddPartitionsToTxnResponse), map[string]partitionCodes{}
	for _, transaction := range body.Transactions {
		codes := partitionCodes{}
		for _, t := range transaction.Topics {
			for _, p := range t.Partitions {
				codes[txn.Partition{Topic: t.Topic, Index: p.Partition}] = p.ErrorCode
			}
		}
		results[transaction.TransactionalID] = codes
	}
	return results, kerr.ErrorForCode(body.ErrorCode)
}
