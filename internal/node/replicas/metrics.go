package replicas

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/metric"
	"github.com/highwater-io/highwater/internal/node/replicas/cleanscheduler"
	"github.com/highwater-io/highwater/internal/node/replicas/fetcher"
	"github.com/highwater-io/highwater/internal/node/replicas/throttle"
)

// Metrics are the package's counters and histograms.
type Metrics struct {
	isr              isrMetrics
	logFlush         flushMetrics
	logMaintenance   maintenanceMetrics
	fetcher          fetcher.Metrics
	evicted          *prometheus.CounterVec
	repaired         *prometheus.CounterVec
	scrubbed         prometheus.Counter
	producersEvicted prometheus.Counter
	deletedDropped   prometheus.Counter
}

// NewMetrics creates and registers the metrics.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	m := &Metrics{
		isr: newISRMetrics(), logFlush: newFlushMetrics(), logMaintenance: newMaintenanceMetrics(),
		fetcher: fetcher.NewMetrics(registry),
		scrubbed: metric.NewCounter("log_scrubbed_bytes_total",
			"Bytes of segments read to verify checksums."),
		producersEvicted: metric.NewCounter("producer_state_evictions_total",
			"Entries of idempotent producer state that were dropped before they expired, "+
				"to stay within the memory budget."),
		deletedDropped: metric.NewCounter("deleted_topic_dropped_bytes_total",
			"Bytes of deleted topics' replicas that were dropped before the end of their grace period, because the volume was filling up."),
		evicted: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "highwater_tiered_evicted_bytes_total",
			Help: "Bytes of uploaded segments that were dropped from the volume, " +
				"because of local retention or disk pressure.",
		}, []string{"cause"}),
		repaired: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "highwater_log_repaired_bytes_total",
			Help: "Bytes that were copied to replace corrupt records, from another replica or the bucket.",
		}, []string{"source"}),
	}
	registry.MustRegister(m.evicted, m.repaired, m.scrubbed, m.producersEvicted, m.deletedDropped)
	registry.MustRegister(m.logMaintenance.runs, m.logMaintenance.failures)
	registry.MustRegister(m.logFlush.seconds, m.logFlush.records, m.logFlush.bytes, m.logFlush.shared)
	registry.MustRegister(m.isr.collectors()...)
	return m
}

// Collectors returns the metrics that exist only while the manager is open.
func (m *Manager) Collectors() []prometheus.Collector {
	return append(m.slowLeader.metrics.collectors(), m.cleaner.Collector(), m.throttles.Metrics,
		bounded(partitionCollector{m.env, m.hosted, m.assigner}, corruptionCollector{m.hosted}),
		recoveryCollector{m.openings.progress}, logCollector{m.opener.files}, keptCollector{m.removals.KeptBytes}, m.fetchers)
}

// Describers returns a manager's collectors in a form that supports only Describe.
func Describers() []prometheus.Collector {
	return append(newSlowLeaderMetrics().collectors(), cleanscheduler.Describer(), throttle.NewMetrics(),
		partitionCollector{}, corruptionCollector{}, recoveryCollector{}, logCollector{}, keptCollector{}, new(fetcher.Fetchers))
}
