package logdir

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// logDirCollector shows how a directory stands and what its volume has room for, when it is asked to.
type logDirCollector struct{ dir *Dir }

var (
	dirOfflineDesc = prometheus.NewDesc("highwater_log_dir_offline", "1 while the data directory is offline or full. Its replicas accept no records and leave their ISRs.", nil, nil)
	dirReasonDesc  = prometheus.NewDesc("highwater_log_dir_offline_reason", "1 for the reason that the data directory is offline. DiskFull and ReadOnly recover automatically; IOError and Unreadable need an administrator.", []string{"reason"}, nil)
	dirFreeDesc    = prometheus.NewDesc("highwater_log_dir_free_bytes", "Free space on the data volume.", nil, nil)
	dirTotalDesc   = prometheus.NewDesc("highwater_log_dir_total_bytes", "Size of the data volume.", nil, nil)
	dirKeptDesc    = prometheus.NewDesc("highwater_log_dir_min_free_bytes", "Free space below which the data directory accepts no records and reports DiskFull.", nil, nil)
)

// Describe is prometheus.Collector's.
func (c logDirCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{dirOfflineDesc, dirReasonDesc, dirFreeDesc, dirTotalDesc, dirKeptDesc} {
		out <- d
	}
}

// Collect is prometheus.Collector's.
func (c logDirCollector) Collect(out chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, n float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, n, labels...)
	}
	failure := c.dir.Problem()
	offline := 0.0
	if failure != nil {
		offline = 1
	}
	gauge(dirOfflineDesc, offline)
	for _, reason := range logDirReasons {
		is := 0.0
		if failure != nil && failure.Reason == reason {
			is = 1
		}
		gauge(dirReasonDesc, is, reason)
	}
	gauge(dirKeptDesc, float64(c.dir.minFreeBytes))
	if space, err := c.dir.space(); err == nil {
		gauge(dirFreeDesc, float64(space.FreeBytes))
		gauge(dirTotalDesc, float64(space.TotalBytes))
	}
}

// logDirReasons are what a directory can be offline for.
var logDirReasons = []string{nodeapi.DiskFull, nodeapi.ReadOnly, nodeapi.IOError, nodeapi.Unreadable}

// NewCollector returns the metrics of a directory and its volume.
func NewCollector(d *Dir) prometheus.Collector { return logDirCollector{d} }
