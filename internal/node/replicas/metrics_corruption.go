package replicas

import "github.com/prometheus/client_golang/prometheus"

// corruptionCollector counts the replicas with corrupt records at each scrape.
type corruptionCollector struct{ hosted *hostedReplicas }

var (
	corruptReplicasDesc = prometheus.NewDesc("highwater_log_damaged_replicas",
		"Replicas on this node with corrupt records, including those being repaired.", nil, nil)
	quarantinedDesc = prometheus.NewDesc("highwater_log_quarantined_bytes",
		"Bytes of outdated segments that are kept until their replicas are repaired.", nil, nil)
)

// Describe implements prometheus.Collector.
func (c corruptionCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- corruptReplicasDesc
	ch <- quarantinedDesc
}

// Collect implements prometheus.Collector.
func (c corruptionCollector) Collect(ch chan<- prometheus.Metric) {
	corrupt, bytes := 0, int64(0)
	c.hosted.each(func(r *Replica) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.closed {
			return
		}
		state := r.partition.Core().Corruption()
		if !state.Corrupt && !state.Refilling {
			return
		}
		corrupt++
		if n, err := r.partition.Log().QuarantinedBytes(); err == nil {
			bytes += n
		}
	})
	ch <- prometheus.MustNewConstMetric(corruptReplicasDesc, prometheus.GaugeValue, float64(corrupt))
	ch <- prometheus.MustNewConstMetric(quarantinedDesc, prometheus.GaugeValue, float64(bytes))
}
