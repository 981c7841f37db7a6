package tiering

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Metrics counts a node's requests to the store.
type Metrics struct {
	requests, readErrors *prometheus.CounterVec
	uploaded, downloaded prometheus.Counter
}

// NewMetrics returns counters that all start at 0, so that a rate shows the first error.
func NewMetrics() *Metrics {
	m := &Metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "highwater_tiered_requests_total",
			Help: "Operations on the object store. A listing or a large upload can take several requests."}, []string{"operation", "result"}),
		readErrors: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "highwater_tiered_read_errors_total",
			Help: "Failed reads for consumers: invalid for a missing or corrupt object, and otherwise unavailable."}, []string{"reason"}),
		uploaded:   prometheus.NewCounter(prometheus.CounterOpts{Name: "highwater_tiered_uploaded_bytes_total", Help: "Bytes uploaded to the bucket, except manifests."}),
		downloaded: prometheus.NewCounter(prometheus.CounterOpts{Name: "highwater_tiered_downloaded_bytes_total", Help: "Bytes read from the bucket and from the source of a restore."}),
	}
	for _, operation := range []string{"put", "get", "list", "delete"} {
		m.requests.WithLabelValues(operation, "success")
		m.requests.WithLabelValues(operation, "error")
	}
	m.readErrors.WithLabelValues("invalid")
	m.readErrors.WithLabelValues("unavailable")
	return m
}

// Collectors returns the counters.
func (m *Metrics) Collectors() []prometheus.Collector {
	return []prometheus.Collector{m.requests, m.readErrors, m.uploaded, m.downloaded}
}

var (
	usableDesc = prometheus.NewDesc("highwater_tiered_bucket_usable", "1 if the broker's last check of the bucket succeeded, and otherwise 0.", nil, nil)
	aheadDesc  = prometheus.NewDesc("highwater_tiered_bucket_ahead",
		"1 if the broker leaves the bucket unchanged because it is newer than the volumes, and otherwise 0.", nil, nil)
	behindDesc  = prometheus.NewDesc("highwater_tiered_partitions_behind", "Partitions led by this broker whose uploads are overdue.", []string{"reason"}, nil)
	pendingDesc = prometheus.NewDesc("highwater_tiered_pending_bytes", "Bytes of the partitions led by this broker that have yet to be uploaded.", nil, nil)
	remoteDesc  = prometheus.NewDesc("highwater_tiered_remote_bytes", "Bytes in the bucket of the partitions led by this broker.", nil, nil)
	cacheDesc   = prometheus.NewDesc("highwater_tiered_cache_bytes", "Memory that holds what was read from the bucket.", nil, nil)
)

// Describe implements prometheus.Collector.
func (s *Service) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{usableDesc, aheadDesc, behindDesc, pendingDesc, remoteDesc, cacheDesc} {
		out <- desc
	}
}

// Collect implements prometheus.Collector.
func (s *Service) Collect(out chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, value int64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), labels...)
	}
	report := s.Report()
	var pending, remote int64
	behind := map[string]int64{nodeapi.Backlog: 0}
	for _, p := range report.Partitions {
		if pending, remote = pending+p.PendingBytes, remote+p.RemoteBytes; p.Behind != nil {
			behind[p.Behind.Reason]++
		}
	}
	for reason, partitions := range behind {
		gauge(behindDesc, partitions, reason)
	}
	if report.Bucket != nil {
		gauge(usableDesc, 0)
	} else if report.Checked {
		gauge(usableDesc, 1)
	}
	if report.Bucket != nil && report.Bucket.Reason == nodeapi.BucketAhead {
		gauge(aheadDesc, 1)
	} else {
		gauge(aheadDesc, 0)
	}
	gauge(pendingDesc, pending)
	gauge(remoteDesc, remote)
	gauge(cacheDesc, s.o.Memory.RemoteReads.Used())
}
