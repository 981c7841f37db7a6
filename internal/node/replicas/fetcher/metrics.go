package fetcher

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/metric"
)

// Metrics are the counters, which exist independently of any Fetchers.
type Metrics struct {
	errors   *prometheus.CounterVec
	received prometheus.Counter
	restarts prometheus.Counter
}

// NewMetrics creates and registers the counters.
func NewMetrics(registry prometheus.Registerer) Metrics {
	m := Metrics{
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "highwater", Name: "replica_fetch_errors_total",
			Help: "Partition errors in replica fetch responses, by Kafka error name. " +
				"A few are normal during leader changes.",
		}, []string{"error"}),
		received: metric.NewCounter("replication_received_bytes_total",
			"Bytes of records that this node received from leaders, including reassignment traffic."),
		restarts: metric.NewCounter("replication_pipeline_restarts_total",
			"Pipelined responses that did not continue a follower's log, after which it fetched the records again."),
	}
	registry.MustRegister(m.errors, m.received, m.restarts)
	return m
}

var fetchFailingDesc = prometheus.NewDesc("highwater_replica_fetch_failing_partitions",
	"Follower replicas whose fetches return an error. The node logs those that keep failing.", nil, nil)

var pipelinedDesc = prometheus.NewDesc("highwater_replication_pipelined_sessions",
	"Fetch sessions of this follower that keep several requests in flight, because the leader is 1 ms or more away.",
	nil, nil)

// Describe implements prometheus.Collector.
func (f *Fetchers) Describe(out chan<- *prometheus.Desc) {
	out <- fetchFailingDesc
	out <- pipelinedDesc
}

// Collect implements prometheus.Collector.
func (f *Fetchers) Collect(out chan<- prometheus.Metric) {
	f.mu.Lock()
	n := len(f.failing)
	f.mu.Unlock()
	out <- prometheus.MustNewConstMetric(fetchFailingDesc, prometheus.GaugeValue, float64(n))
	out <- prometheus.MustNewConstMetric(pipelinedDesc, prometheus.GaugeValue, float64(f.pipelined.Load()))
}
