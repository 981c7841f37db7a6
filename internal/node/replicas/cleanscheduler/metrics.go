package cleanscheduler

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/metric"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// cleanerMetrics are about log compaction.
type cleanerMetrics struct {
	cleaner       *Cleaner // nil for the documentation
	runs          *prometheus.CounterVec
	read, written prometheus.Counter
	removed       prometheus.Counter
	seconds       prometheus.Histogram
}

// Collector returns the cleaner's metrics.
func (c *Cleaner) Collector() prometheus.Collector { return c.metrics }

// Describer returns the metrics in a form that supports only Describe.
func Describer() prometheus.Collector { return newCleanerMetrics(nil) }

func newCleanerMetrics(c *Cleaner) *cleanerMetrics {
	m := &cleanerMetrics{
		cleaner: c,
		runs: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "highwater", Name: "log_cleaner_runs_total",
			Help: "Log compactions, by result: done, given_up " +
				"(the log was truncated, closed or reconfigured during compaction) or failed.",
		}, []string{"result"}),
		read:    metric.NewCounter("log_cleaner_read_bytes_total", "Bytes read by log compaction."),
		written: metric.NewCounter("log_cleaner_written_bytes_total", "Bytes written by log compaction."),
		removed: metric.NewCounter("log_cleaner_removed_records_total", "Records removed by log compaction."),
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: "highwater", Name: "log_cleaner_run_seconds", Help: "Duration of a log compaction.",
			Buckets: prometheus.ExponentialBuckets(0.01, 4, 10),
		}),
	}
	for _, result := range []string{"done", "given_up", "failed"} {
		m.runs.WithLabelValues(result)
	}
	return m
}

// ran records one compaction run.
func (m *cleanerMetrics) ran(s log.CleanStats, done bool, err error, took time.Duration) {
	result := "given_up"
	switch {
	case err != nil && !errors.Is(err, log.ErrCleanStopped):
		result = "failed"
	case done:
		result = "done"
		m.removed.Add(float64(s.Removed))
	}
	m.runs.WithLabelValues(result).Inc()
	m.read.Add(float64(s.BytesRead))
	m.written.Add(float64(s.BytesWritten))
	m.seconds.Observe(took.Seconds())
}

var (
	dirtyRatioDesc = prometheus.NewDesc("highwater_log_cleaner_max_dirty_ratio",
		"Highest dirty ratio (0 to 1) of any compacted log at the cleaner's last check.", nil, nil)
	uncleanableDesc = prometheus.NewDesc("highwater_log_cleaner_uncleanable_partitions",
		"Partitions whose compaction failed and which keep growing. The node logs the cause.", nil, nil)
	sinceRunDesc = prometheus.NewDesc("highwater_log_cleaner_seconds_since_last_run",
		"Time since the last successful compaction, or since the node started.", nil, nil)
	overdueDesc = prometheus.NewDesc("highwater_log_cleaner_overdue_partitions",
		"Partitions with records that have been due for compaction for 5 minutes by max.compaction.lag.ms, "+
			"or for 1 hour by min.cleanable.dirty.ratio.", nil, nil)
	tombstonesHeldDesc = prometheus.NewDesc("highwater_log_cleaner_tombstones_held_partitions",
		"Partitions that this broker leads and whose expired tombstones are kept until a follower has fetched them.",
		nil, nil)
)

// Describe implements prometheus.Collector.
func (m *cleanerMetrics) Describe(out chan<- *prometheus.Desc) {
	for _, c := range []prometheus.Collector{m.runs, m.read, m.written, m.removed, m.seconds} {
		c.Describe(out)
	}
	out <- dirtyRatioDesc
	out <- uncleanableDesc
	out <- sinceRunDesc
	out <- overdueDesc
	out <- tombstonesHeldDesc
}

// Collect implements prometheus.Collector.
func (m *cleanerMetrics) Collect(out chan<- prometheus.Metric) {
	for _, c := range []prometheus.Collector{m.runs, m.read, m.written, m.removed, m.seconds} {
		c.Collect(out)
	}
	c := m.cleaner
	c.mu.Lock()
	ratio, last, byReason := 0.0, c.lastRun, map[string]float64{}
	for _, s := range c.statuses {
		ratio = max(ratio, s.seen.Ratio())
	}
	for _, p := range c.problems {
		byReason[p.Reason]++
	}
	c.mu.Unlock()
	uncleanable := byReason[nodeapi.CompactionFailed] + byReason[nodeapi.CompactionNoRoom]
	for desc, v := range map[*prometheus.Desc]float64{
		dirtyRatioDesc: ratio, uncleanableDesc: uncleanable, sinceRunDesc: time.Since(last).Seconds(),
		overdueDesc: byReason[nodeapi.CompactionOverdue], tombstonesHeldDesc: byReason[nodeapi.TombstonesHeld],
	} {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, v)
	}
}
