package fdcache

import "github.com/prometheus/client_golang/prometheus"

var (
	limitDesc     = prometheus.NewDesc("highwater_file_descriptors_limit", "File descriptors that the node's logs, snapshots and checkpoints may use.", nil, nil)
	usedDesc      = prometheus.NewDesc("highwater_file_descriptors_used", "File descriptors that the node's logs, snapshots and checkpoints use.", nil, nil)
	evictionsDesc = prometheus.NewDesc("highwater_file_descriptor_evictions_total", "Files that were synced and closed because another file needed a descriptor.", nil, nil)
)

// Describe implements prometheus.Collector.
func (*Cache) Describe(out chan<- *prometheus.Desc) {
	out <- limitDesc
	out <- usedDesc
	out <- evictionsDesc
}

// Collect implements prometheus.Collector.
func (c *Cache) Collect(out chan<- prometheus.Metric) {
	c.mu.Lock()
	used := c.used
	c.mu.Unlock()
	out <- prometheus.MustNewConstMetric(limitDesc, prometheus.GaugeValue, float64(c.limit))
	out <- prometheus.MustNewConstMetric(usedDesc, prometheus.GaugeValue, float64(used))
	out <- prometheus.MustNewConstMetric(evictionsDesc, prometheus.CounterValue, float64(c.evictions.Load()))
}
