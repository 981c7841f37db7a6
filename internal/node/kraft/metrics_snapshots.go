package kraft

import "github.com/prometheus/client_golang/prometheus"

// snapshotMetrics count what becomes of snapshots of the metadata on this node.
type snapshotMetrics struct {
	seconds                  prometheus.Histogram
	failures, loads, damaged prometheus.Counter
	downloadsFailed          *prometheus.CounterVec
}

func newSnapshotMetrics() snapshotMetrics {
	counter := func(name, help string) prometheus.CounterOpts {
		return prometheus.CounterOpts{Namespace: "highwater", Subsystem: "metadata", Name: name, Help: help}
	}
	return snapshotMetrics{
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: "highwater", Name: "metadata_snapshot_seconds", Help: "Time to write a metadata snapshot. The count is the number of snapshots taken.",
			Buckets: prometheus.ExponentialBuckets(0.001, 4, 10),
		}),
		failures: prometheus.NewCounter(counter("snapshot_failures_total", "Metadata snapshots that this node failed to write.")),
		loads:    prometheus.NewCounter(counter("snapshots_loaded_total", "Metadata snapshots loaded at startup or after an install. Steady growth means that the node keeps falling behind the leader's log.")),
		damaged:  prometheus.NewCounter(counter("snapshots_damaged_total", "Metadata snapshots found corrupt on this node's disk.")),
		downloadsFailed: prometheus.NewCounterVec(counter("snapshot_downloads_failed_total", "Snapshot downloads that were aborted and retried, by reason."),
			[]string{"reason"}),
	}
}

func (m snapshotMetrics) collectors() []prometheus.Collector {
	return []prometheus.Collector{m.seconds, m.failures, m.loads, m.damaged, m.downloadsFailed}
}
