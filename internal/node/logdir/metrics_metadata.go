package logdir

import "github.com/prometheus/client_golang/prometheus"

var (
	metadataFreeDesc  = prometheus.NewDesc("highwater_metadata_dir_free_bytes", "Free space on the volume of the metadata log. In a broker's pod, that is the data volume.", nil, nil)
	metadataTotalDesc = prometheus.NewDesc("highwater_metadata_dir_total_bytes", "Size of the volume of the metadata log.", nil, nil)
)

// NewMetadataCollector returns the metrics of the volume that holds the metadata log, which is the only volume of a
// dedicated voter.
func NewMetadataCollector(d *Dir) prometheus.Collector { return metadataDirCollector{d} }

type metadataDirCollector struct{ dir *Dir }

// Describe implements prometheus.Collector.
func (c metadataDirCollector) Describe(out chan<- *prometheus.Desc) {
	out <- metadataFreeDesc
	out <- metadataTotalDesc
}

// Collect implements prometheus.Collector.
func (c metadataDirCollector) Collect(out chan<- prometheus.Metric) {
	if space, err := c.dir.space(); err == nil {
		out <- prometheus.MustNewConstMetric(metadataFreeDesc, prometheus.GaugeValue, float64(space.FreeBytes))
		out <- prometheus.MustNewConstMetric(metadataTotalDesc, prometheus.GaugeValue, float64(space.TotalBytes))
	}
}
