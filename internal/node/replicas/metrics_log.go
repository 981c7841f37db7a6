package replicas

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/storage/log"
)

// Limits on the cached files and indexes of a node's sealed segments; see log.Files.
const (
	openSegmentFiles  = 1000
	segmentIndexBytes = 64 << 20
)

// logCollector reports the logs' open files and cached indexes at each scrape.
type logCollector struct{ files *log.Files }

var (
	segmentFilesDesc = prometheus.NewDesc("highwater_log_open_segment_files",
		"Open segment files: each log's active segment, "+
			"and sealed segments that were read recently or are not yet flushed.", nil, nil)
	indexBytesDesc = prometheus.NewDesc("highwater_log_index_cache_bytes",
		"Memory used by the cached indexes of sealed segments.", nil, nil)
)

// Describe implements prometheus.Collector.
func (c logCollector) Describe(out chan<- *prometheus.Desc) {
	out <- segmentFilesDesc
	out <- indexBytesDesc
}

// Collect implements prometheus.Collector.
func (c logCollector) Collect(out chan<- prometheus.Metric) {
	stats := c.files.Stats()
	out <- prometheus.MustNewConstMetric(segmentFilesDesc, prometheus.GaugeValue, float64(stats.SegmentFiles))
	out <- prometheus.MustNewConstMetric(indexBytesDesc, prometheus.GaugeValue, float64(stats.IndexBytes))
}
