package throttle

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/metric"
)

// Metrics are the counters of a broker's throttles.
type Metrics struct {
	copyBytes, copySeconds prometheus.Counter
	bytes, seconds         *prometheus.CounterVec
}

// NewMetrics returns unregistered metrics.
func NewMetrics() Metrics {
	bySide := func(name, help string) *prometheus.CounterVec {
		opts := prometheus.CounterOpts{Namespace: "highwater", Name: name, Help: help}
		return prometheus.NewCounterVec(opts, []string{"side"})
	}
	return Metrics{
		copyBytes: metric.NewCounter("reassignment_bytes_in_total",
			"Bytes fetched for replicas that a reassignment adds to this node, until they have caught up."),
		copySeconds: metric.NewCounter("reassignment_throttled_seconds_total",
			"Time for which reassignment.maxBytesPerSecond throttled replication."),
		bytes: bySide("replication_throttled_bytes_total",
			"Bytes that counted against leader.replication.throttled.rate or follower.replication.throttled.rate."),
		seconds: bySide("replication_throttled_seconds_total",
			"Time for which leader.replication.throttled.rate or follower.replication.throttled.rate "+
				"delayed replication."),
	}
}

// Describe implements prometheus.Collector.
func (m Metrics) Describe(out chan<- *prometheus.Desc) {
	for _, c := range m.all() {
		c.Describe(out)
	}
}

// Collect implements prometheus.Collector.
func (m Metrics) Collect(out chan<- prometheus.Metric) {
	for _, c := range m.all() {
		c.Collect(out)
	}
}

func (m Metrics) all() []prometheus.Collector {
	return []prometheus.Collector{m.copyBytes, m.copySeconds, m.bytes, m.seconds}
}
