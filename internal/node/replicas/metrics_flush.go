package replicas

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/metric"
	"github.com/highwater-io/highwater/internal/storage/log"
)

// flushMetrics are about flushes of partition logs. The count of each histogram is the number of flushes.
type flushMetrics struct {
	seconds, records, bytes prometheus.Histogram
	shared                  prometheus.Counter
}

func newFlushMetrics() flushMetrics {
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: "highwater", Name: name, Help: help, Buckets: buckets,
		})
	}
	return flushMetrics{
		seconds: histogram("log_flush_seconds",
			"Duration of partition log flushes, including failed ones. The count is the number of flushes.",
			prometheus.ExponentialBuckets(0.0001, 2, 16)),
		records: histogram("log_flush_records", "Records made durable by one flush of a partition log.",
			prometheus.ExponentialBuckets(1, 4, 10)),
		bytes: histogram("log_flush_bytes", "Bytes made durable by one flush of a partition log.",
			prometheus.ExponentialBuckets(1024, 4, 11)),
		shared: metric.NewCounter("log_shared_flushes_total",
			"Flushes of partition logs that used the flush journal, and so needed no sync of their own."),
	}
}

// flushed records one flush.
func (m *flushMetrics) flushed(f *log.PendingFlush, took time.Duration) {
	m.seconds.Observe(took.Seconds())
	m.records.Observe(float64(f.Records()))
	m.bytes.Observe(float64(f.Bytes()))
}
