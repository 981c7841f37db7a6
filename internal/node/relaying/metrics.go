package relaying

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/relay"
)

type metrics struct {
	bytes           *prometheus.CounterVec
	relayed, direct prometheus.Counter
	failures        *prometheus.CounterVec
	seconds         *prometheus.HistogramVec
	suspended       *prometheus.GaugeVec
}

func newMetrics() metrics {
	m := metrics{
		bytes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "highwater_relay_received_bytes_total",
			Help: "Bytes of relayed topics that this broker received from leaders in other zones, through the bucket or direct.",
		}, []string{"path"}),
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "highwater_relay_failures_total",
			Help: "Uploads and downloads of relayed records that failed or took over 1 s. The records then travel directly.",
		}, []string{"operation"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "highwater_relay_duration_seconds",
			Help:    "Duration of the successful uploads and downloads of relayed records.",
			Buckets: []float64{0.025, 0.05, 0.1, 0.2, 0.4, 0.7, 1},
		}, []string{"operation"}),
		suspended: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "highwater_relay_suspended",
			Help: "1 while this broker replicates directly until the store recovers. The cause is slow if the relay delayed acks=all " +
				"by over 750 ms on average, and failing after repeated failures.",
		}, []string{"operation", "cause"}),
	}
	m.relayed, m.direct = m.bytes.WithLabelValues("bucket"), m.bytes.WithLabelValues("direct")
	for _, operation := range []string{"upload", "download"} {
		m.failures.WithLabelValues(operation)
		m.seconds.WithLabelValues(operation)
		m.suspended.WithLabelValues(operation, string(relay.Slow))
		m.suspended.WithLabelValues(operation, string(relay.Failing))
	}
	return m
}

// Collectors returns the service's metrics.
func (s *Service) Collectors() []prometheus.Collector { return s.metrics.collectors() }

// Describers returns the metrics of no service, for the reference.
func Describers() []prometheus.Collector { return newMetrics().collectors() }

func (m metrics) collectors() []prometheus.Collector {
	return []prometheus.Collector{m.bytes, m.failures, m.seconds, m.suspended}
}
