package coordinator

import (
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/internal/node/metric"
	"github.com/highwater-io/highwater/pkg/txn"
)

// TransactionMetrics are the counters of the transaction coordinator.
type TransactionMetrics struct {
	events        map[txn.EventKind]prometheus.Counter
	markerRetries prometheus.Counter
	unverified    *prometheus.CounterVec
	loads         prometheus.Histogram
}

// NewTransactionMetrics creates and registers the metrics.
func NewTransactionMetrics(registry prometheus.Registerer) *TransactionMetrics {
	completed := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "highwater_transactions_completed_total", Help: "Transactions whose markers are all written, by outcome.",
	}, []string{"outcome"})
	timedOut := metric.NewCounter("transactions_timed_out_total", "Transactions that were aborted because they exceeded their timeout.")
	expired := metric.NewCounter("transactional_ids_expired_total", "Unused transactional ids that were deleted.")
	rejected := metric.NewCounter("transaction_limit_rejections_total", "Transaction requests that were rejected by a size or memory limit.")
	m := &TransactionMetrics{
		events: map[txn.EventKind]prometheus.Counter{
			txn.Committed: completed.WithLabelValues("committed"), txn.Aborted: completed.WithLabelValues("aborted"),
			txn.TimedOut: timedOut, txn.Expired: expired, txn.MemoryExhausted: rejected, txn.TooManyPartitions: rejected,
		},
		markerRetries: metric.NewCounter("transaction_marker_retries_total", "Transaction markers that had to be sent to a partition again."),
		unverified: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "highwater_transaction_verification_failures_total", Help: "Writes that their transaction's coordinator did not confirm, by error.",
		}, []string{"error"}),
		loads: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "highwater_transaction_partition_load_seconds", Help: "Time from becoming leader of a partition of __transaction_state until its ids are served.",
			Buckets: prometheus.ExponentialBuckets(0.005, 4, 7),
		}),
	}
	registry.MustRegister(completed, timedOut, expired, rejected, m.markerRetries, m.unverified, m.loads)
	return m
}

func (m *TransactionMetrics) loaded(took time.Duration) { m.loads.Observe(took.Seconds()) }

// transactionLog counts the events of all shards, and logs those that need attention. Clients cause them, so the rate is limited.
type transactionLog struct {
	logger   *slog.Logger
	metrics  *TransactionMetrics
	warnings *rate.Limiter
}

func newTransactionLog(logger *slog.Logger, metrics *TransactionMetrics) *transactionLog {
	return &transactionLog{logger: logger, metrics: metrics, warnings: rate.NewLimiter(0.2, 10)}
}

var transactionWarnings = map[txn.EventKind]string{
	txn.TimedOut:          "aborting a transaction that exceeded its timeout; check the producer or raise its transaction.timeout.ms",
	txn.MemoryExhausted:   "rejected a transaction request because its principal's share of memory is used up; reuse transactional ids, let them expire sooner or raise the node's memory limit",
	txn.TooManyPartitions: "rejected a transaction that has too many partitions; split it",
}

func (l *transactionLog) observe(kind txn.EventKind, id string) {
	l.metrics.events[kind].Inc()
	if warning := transactionWarnings[kind]; warning != "" && l.warnings.Allow() {
		l.logger.Warn(warning, "transactionalId", id)
	}
}
