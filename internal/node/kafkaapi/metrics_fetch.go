package kafkaapi

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/metric"
)

// fetchSessionMetrics are about the fetch sessions that this node keeps for its readers.
type fetchSessionMetrics struct {
	evictions prometheus.Counter
}

func newFetchSessionMetrics() fetchSessionMetrics {
	return fetchSessionMetrics{evictions: metric.NewCounter("fetch_session_evictions_total", "Fetch sessions (KIP-227) evicted from the cache. Their clients fall back to a full fetch.")}
}

var (
	fetchSessionsDesc          = prometheus.NewDesc("highwater_fetch_sessions", "Open fetch sessions (KIP-227) of followers and consumers.", nil, nil)
	fetchSessionPartitionsDesc = prometheus.NewDesc("highwater_fetch_session_partitions", "Partitions in fetch sessions, counted once per session.", nil, nil)
)

// Describe is prometheus.Collector's.
func (s *fetchSessions) Describe(out chan<- *prometheus.Desc) {
	s.metrics.evictions.Describe(out)
	out <- fetchSessionsDesc
	out <- fetchSessionPartitionsDesc
}

// Collect is prometheus.Collector's.
func (s *fetchSessions) Collect(out chan<- prometheus.Metric) {
	s.metrics.evictions.Collect(out)
	s.mu.Lock()
	sessions, partitions := s.cache.Len(), s.cache.Partitions()
	s.mu.Unlock()
	out <- prometheus.MustNewConstMetric(fetchSessionsDesc, prometheus.GaugeValue, float64(sessions))
	out <- prometheus.MustNewConstMetric(fetchSessionPartitionsDesc, prometheus.GaugeValue, float64(partitions))
}
