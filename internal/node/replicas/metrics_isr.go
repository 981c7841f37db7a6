package replicas

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/metric"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// isrMetrics describe the ISR changes of the partitions that this node leads, and their latency.
type isrMetrics struct {
	shrinks, expands *prometheus.CounterVec
	rejected         prometheus.Counter
	alterSeconds     prometheus.Histogram
	alterFailures    prometheus.Counter
	alterErrors      *prometheus.CounterVec
	commitSeconds    prometheus.Histogram
}

// Reasons for leaving or joining an ISR, in addition to replication.LagTimeExceeded and replication.CaughtUp. They
// match those in the Partition's status where it has them.
const (
	leftNodeFenced       = "NodeFenced"
	leftNodeShuttingDown = "NodeShuttingDown"
	leftReplicaCorrupt   = "ReplicaDamaged"
	leftReassigned       = "Reassigned"
	leftOther            = "Other"
	joinedElected        = "Elected"
)

func newISRMetrics() isrMetrics {
	m := isrMetrics{
		shrinks: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "highwater", Name: "isr_shrinks_total",
			Help: "Replicas removed from an ISR, by reason. Counted by the partition's leader after the change.",
		}, []string{"reason"}),
		expands: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "highwater", Name: "isr_expands_total",
			Help: "Replicas added to the ISR of a partition that this node leads, by reason: " +
				"CaughtUp, or Elected as leader from outside the ISR.",
		}, []string{"reason"}),
		rejected: metric.NewCounter("isr_changes_refused_total", "ISR changes that the controller rejected."),
		alterSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: "highwater", Name: "alter_partition_seconds",
			Help:    "Duration of AlterPartition requests, including failed ones.",
			Buckets: prometheus.ExponentialBuckets(0.001, 2, 13),
		}),
		alterFailures: metric.NewCounter("alter_partition_failures_total",
			"AlterPartition requests that received no response."),
		alterErrors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "highwater", Name: "alter_partition_errors_total",
			Help: "Top-level and partition errors in AlterPartition responses.",
		}, []string{"code"}),
		commitSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: "highwater", Name: "high_watermark_seconds",
			Help: "Time from an append on the leader until the high watermark passes it. " +
				"Samples one append per partition at a time.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 16),
		}),
	}
	for _, reason := range []string{
		string(replication.LagTimeExceeded), leftNodeFenced, leftNodeShuttingDown, leftReplicaCorrupt,
		leftReassigned, leftOther,
	} {
		m.shrinks.WithLabelValues(reason)
	}
	for _, reason := range []string{string(replication.CaughtUp), joinedElected} {
		m.expands.WithLabelValues(reason)
	}
	return m
}

func (m isrMetrics) collectors() []prometheus.Collector {
	return []prometheus.Collector{
		m.shrinks, m.expands, m.rejected, m.alterSeconds, m.alterFailures, m.alterErrors, m.commitSeconds,
	}
}

// altered records one AlterPartition request.
func (m isrMetrics) altered(took time.Duration, err error) {
	m.alterSeconds.Observe(took.Seconds())
	if err != nil {
		m.alterFailures.Inc()
	}
}

func (m isrMetrics) alterError(code int16) {
	if err := kerr.TypedErrorForCode(code); err != nil {
		m.alterErrors.WithLabelValues(err.Message).Inc()
	}
}

// isrSeen is the state of a replica at its last measurement.
type isrSeen struct {
	isr            []ident.NodeID // never changed, only replaced
	partitionEpoch int32
	leaderEpoch    ident.Epoch   // of the current leadership
	ledSince       ident.Instant // when that leadership began
	// uncommitted is one append that the high watermark has not reached yet; its end is 0 when there is none.
	uncommitted struct {
		end   ident.Offset
		epoch ident.Epoch
		since ident.Instant
	}
}

// measure updates the metrics after every call of the replica. The mutex is held.
func (r *Replica) measure(now ident.Instant, facts []replication.Fact) {
	core := r.partition.Core()
	if epoch := core.PartitionEpoch(); epoch != r.seen.partitionEpoch {
		before, known := r.seen.isr, r.seen.partitionEpoch >= 0
		r.seen.isr, r.seen.partitionEpoch = core.Metadata().ISR, epoch
		if known && core.Role() == replication.Leader {
			r.countISRChange(before, facts)
		}
	}
	if core.Role() == replication.Leader && r.seen.leaderEpoch != core.LeaderEpoch() {
		r.seen.leaderEpoch, r.seen.ledSince = core.LeaderEpoch(), now
	}
	u := &r.seen.uncommitted
	if core.Role() != replication.Leader || u.epoch != core.LeaderEpoch() {
		u.end = 0
	}
	if core.Role() != replication.Leader {
		return
	}
	highWatermark := core.HighWatermark()
	if u.end > 0 && highWatermark >= u.end {
		r.services.metrics.isr.commitSeconds.Observe(now.Sub(u.since).Seconds())
		u.end = 0
	}
	if end := r.partition.Log().EndOffset(); u.end == 0 && end > highWatermark {
		u.end, u.epoch, u.since = end, core.LeaderEpoch(), now
	}
}

// countISRChange counts a committed change, whether the AlterPartition response or the metadata reported it first.
// facts describe this leader's proposals. Any other change was the controller's decision, and the metadata shows why.
func (r *Replica) countISRChange(before []ident.NodeID, facts []replication.Fact) {
	meta := r.partition.Core().Metadata()
	proposed := func(kind replication.FactKind, id ident.NodeID) (string, bool) {
		i := slices.IndexFunc(facts, func(f replication.Fact) bool { return f.Kind == kind && f.Replica == id })
		if i < 0 {
			return "", false
		}
		return string(facts[i].Reason), true
	}
	for _, id := range before {
		if slices.Contains(meta.ISR, id) {
			continue
		}
		reason, known := proposed(replication.ISRShrunk, id)
		if !known {
			reason = r.whyItLeft(id, meta)
		}
		r.services.metrics.isr.shrinks.WithLabelValues(reason).Inc()
	}
	for _, id := range meta.ISR {
		if slices.Contains(before, id) {
			continue
		}
		reason, known := proposed(replication.ISRExpanded, id)
		if !known {
			reason = joinedElected
		}
		r.services.metrics.isr.expands.WithLabelValues(reason).Inc()
	}
}

func (r *Replica) whyItLeft(id ident.NodeID, meta replication.MetadataChanged) string {
	registered, known := r.env.Broker(id)
	switch {
	case !slices.Contains(meta.Replicas, id):
		return leftReassigned
	case slices.Contains(meta.Lost, id):
		return leftReplicaCorrupt
	case registered.ShuttingDown: // A controlled shutdown ends with fencing.
		return leftNodeShuttingDown
	case !known || registered.Fenced:
		return leftNodeFenced
	}
	return leftOther
}
