package queues

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/metric"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// monitor holds the counters and the latest report, and is a prometheus.Collector of both. The group's coordinator exports
// its lag.
type monitor struct {
	delivered, abandoned, deadLetters, omittedCopies, expired, rejectedSessions prometheus.Counter

	sessionCount prometheus.Gauge
	report       atomic.Pointer[[]nodeapi.Queue]
}

func newMonitor() *monitor {
	m := &monitor{
		delivered: metric.NewCounter("queue_delivered_records_total",
			"Records that were locked for members of share groups, including repeated deliveries."),
		abandoned: metric.NewCounter("queue_abandoned_records_total",
			"Records that a share group rejected, or that reached its delivery limit."),
		deadLetters: metric.NewCounter("queue_dead_letters_total", "Dead letters that were stored."),
		omittedCopies: metric.NewCounter("queue_dead_letter_copies_omitted_total",
			"Dead letters that were stored without their record, because it could not be copied or their topic rejected it."),
		expired: metric.NewCounter("queue_expired_records_total",
			"Offsets that retention or DeleteRecords deleted before a share group had finished them."),
		rejectedSessions: metric.NewCounter("queue_session_rejections_total",
			"Share sessions that were rejected by the limit on their number or memory."),
		sessionCount: prometheus.NewGauge(prometheus.GaugeOpts{Name: "highwater_queue_sessions", Help: "Open share sessions."}),
	}
	m.report.Store(new([]nodeapi.Queue))
	return m
}

// Describer returns a Service's collector in a form that supports only Describe.
func Describer() prometheus.Collector { return newMonitor() }

// Queues returns the loaded partitions as of the last check, sorted by group, topic and index. It must not be modified.
func (m *monitor) Queues() []nodeapi.Queue { return *m.report.Load() }

var (
	lockedDesc = prometheus.NewDesc("highwater_queue_locked_records",
		"Records that members of share groups have locked.", nil, nil)
	archivingDesc = prometheus.NewDesc("highwater_queue_pending_dead_letters",
		"Records that wait for their dead letters to be stored.", nil, nil)
	blockedDesc = prometheus.NewDesc("highwater_queue_blocked_partitions",
		"Pairs of share group and partition that have been held up for 30 s.", []string{"reason"}, nil)
)

func (m *monitor) own() []prometheus.Collector {
	return []prometheus.Collector{
		m.delivered, m.abandoned, m.deadLetters, m.omittedCopies, m.expired, m.rejectedSessions, m.sessionCount,
	}
}

// Describe implements prometheus.Collector.
func (m *monitor) Describe(out chan<- *prometheus.Desc) {
	for _, c := range m.own() {
		c.Describe(out)
	}
	for _, desc := range []*prometheus.Desc{lockedDesc, archivingDesc, blockedDesc} {
		out <- desc
	}
}

// Collect implements prometheus.Collector.
func (m *monitor) Collect(out chan<- prometheus.Metric) {
	for _, c := range m.own() {
		c.Collect(out)
	}
	var locked, archiving int
	blocked := map[string]int{
		nodeapi.QueueRecordHeld: 0, nodeapi.QueueRecordUnreadable: 0, nodeapi.QueueDeadLetterFailing: 0,
		nodeapi.QueueStateUnavailable: 0,
	}
	for _, q := range m.Queues() {
		locked, archiving = locked+q.Locked, archiving+q.Archiving
		if q.Blocked != nil {
			blocked[q.Blocked.Reason]++
		}
	}
	out <- prometheus.MustNewConstMetric(lockedDesc, prometheus.GaugeValue, float64(locked))
	out <- prometheus.MustNewConstMetric(archivingDesc, prometheus.GaugeValue, float64(archiving))
	for reason, count := range blocked {
		out <- prometheus.MustNewConstMetric(blockedDesc, prometheus.GaugeValue, float64(count), reason)
	}
}
