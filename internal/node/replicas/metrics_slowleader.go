package replicas

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/metric"
)

// slowLeaderMetrics are about a disk that is slow but alive.
type slowLeaderMetrics struct {
	slow  prometheus.Gauge
	moved prometheus.Counter
}

func newSlowLeaderMetrics() slowLeaderMetrics {
	return slowLeaderMetrics{
		slow: prometheus.NewGauge(prometheus.GaugeOpts{
			Namespace: "highwater", Name: "slow_leader",
			Help: "1 while this node gives up leaderships because its disk is much slower than its followers'. " +
				"Clears 5 minutes after the last slow append.",
		}),
		moved: metric.NewCounter("slow_leader_moves_total",
			"Leaderships that moved away while this node's disk was slow and its replica stayed in sync."),
	}
}

func (m slowLeaderMetrics) collectors() []prometheus.Collector {
	return []prometheus.Collector{m.slow, m.moved}
}
