package kraft

import "github.com/prometheus/client_golang/prometheus"

// applyMetrics time the 2 stages of applying committed metadata. They run in separate goroutines, and a dedicated voter
// has only the first.
type applyMetrics struct {
	all           *prometheus.HistogramVec
	image, broker prometheus.Observer
}

func newApplyMetrics() applyMetrics {
	all := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Namespace: "highwater", Name: "metadata_apply_seconds",
		Help:    "Time to apply newly committed metadata, by stage: image (replaying records or loading a snapshot) or broker (updating replicas and groups). The rate of the sum is the stage's utilization.",
		Buckets: prometheus.ExponentialBuckets(0.0001, 4, 10),
	}, []string{"stage"})
	return applyMetrics{all: all, image: all.WithLabelValues("image"), broker: all.WithLabelValues("broker")}
}
