package coordinator

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Lag is measured once per lagInterval. The leaders have lagTimeout to report their ranges, and then ageTimeout for the ages.
const lagInterval, lagTimeout, ageTimeout = 10 * time.Second, 5 * time.Second, 4 * time.Second

func gaugeDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("highwater_"+name, help, labels, nil)
}

var (
	lagRecordsDesc = gaugeDesc("group_lag_records",
		"Offsets between a group's committed offsets and the last records that it can consume, summed over a topic's partitions. Absent while the lag of a partition is unknown.", "group", "topic")
	lagSecondsDesc = gaugeDesc("group_lag_seconds",
		"Age of the oldest record that a group is to process next in a topic's partitions, or 0 without lag. While the age in a partition is unknown, it is a lower bound, or absent instead of 0.", "group", "topic")
	lagUnknownAgeDesc = gaugeDesc("group_lag_age_unknown_partitions",
		"Partitions in which the age of a group's next record is unknown, for example because its timestamp is absent or in the future.", "group", "topic")
	lagWorstDesc   = gaugeDesc("group_max_partition_lag_records", "Lag of the partition in which a group is furthest behind. Absent while the lag of a partition is unknown.", "group", "topic")
	lagDeletedDesc = gaugeDesc("group_deleted_unread_records",
		"Records between a group's committed offsets and the log start offsets, which were deleted before the group committed them.", "group", "topic")
	archivedDesc = gaugeDesc("group_archived_records",
		"Records that a share group without a dead-letter topic has rejected or failed too often, that the log still has, and that have not been redriven. Absent while the lag of a partition is unknown.", "group", "topic")
	lagUnknownDesc = gaugeDesc("group_lag_unknown_partitions", "Partitions with a committed offset whose leader has not reported a high watermark in the last minute.", "group", "topic")
	lagStalledDesc = gaugeDesc("group_stalled_seconds", "Longest time for which a partition has had lag without a change of the group's committed offset.", "group", "topic")
	membersDesc    = gaugeDesc("group_members", "Members of a group.", "group")
	stateDesc      = gaugeDesc("group_state", "Always 1; the label is the group's state.", "group", "state")
	groupsDesc     = gaugeDesc("groups", "Groups that this broker coordinates, by state.", "state")
	loadingDesc    = gaugeDesc("group_partitions_loading", "Partitions of __consumer_offsets that this broker leads and has not loaded yet. Their groups are unavailable and have no metrics.")
	omittedDesc    = gaugeDesc("group_metrics_omitted", "Groups (kind=group) and pairs of group and topic (kind=topic) that have no metrics because of the limit on series.", "kind")
)

// LagOptions are the dependencies of a LagMonitor.
type LagOptions struct {
	Clock loop.Clock
	// Each is Groups.Each.
	Each  func(func(*group.Shard)) (loading int)
	Image func() *metadata.Image
	// Request needs connections of its own, because a leader may delay its response while it reads a bucket.
	Request RequestFunc
}

// LagMonitor measures the lag of the groups that this broker coordinates, and is a prometheus.Collector of the latest
// measurement. A scrape takes no lock and sends no request.
type LagMonitor struct {
	options LagOptions
	cache   rangeCache
	tracker lagTracker

	report  atomic.Pointer[lagReport]
	loading atomic.Int64
}

// NewLagMonitor returns a monitor that reports no groups until Run has measured them.
func NewLagMonitor(o LagOptions) *LagMonitor {
	m := &LagMonitor{options: o, cache: rangeCache{request: o.Request}}
	m.report.Store(&lagReport{})
	return m
}

// Run measures periodically until ctx ends.
func (m *LagMonitor) Run(ctx context.Context) {
	loop.Every(ctx, lagInterval, func() {
		var groups []group.Summary
		loading := m.options.Each(func(s *group.Shard) { groups = append(groups, s.Summaries()...) })
		m.loading.Store(int64(loading))
		m.measure(ctx, groups)
	})
}

// measure reads the high watermarks after the committed offsets, so a delay in between cannot hide lag.
func (m *LagMonitor) measure(ctx context.Context, groups []group.Summary) {
	now, image := m.options.Clock.Now(), m.options.Image()
	rangeCtx, cancel := context.WithTimeout(ctx, lagTimeout)
	defer cancel()
	in := lagInputs{ranges: m.cache.refresh(rangeCtx, now, image, groups), uncommitted: uncommittedQueues(image, groups)}
	report := m.tracker.measure(now, groups, in, maxLagSeries)

	ageCtx, cancel := context.WithTimeout(ctx, ageTimeout)
	defer cancel()
	behind := report.agePositions(maxAgeLookups)
	if in.ages = queryAges(ageCtx, m.options.Request, image, behind); slices.ContainsFunc(behind, in.ages.AtEnd) {
		report = m.tracker.measure(now, groups, in, maxLagSeries)
	}
	report.setAges(in.ages)
	m.report.Store(report)
}

func uncommittedQueues(image *metadata.Image, groups []group.Summary) map[string]bool {
	uncommitted := map[string]bool{}
	for _, g := range groups {
		if slices.ContainsFunc(g.Positions, func(p group.Position) bool { return p.Share != nil }) {
			uncommitted[g.Group] = !brokerconfig.ShareGroup(image, g.Group).ReadCommitted
		}
	}
	return uncommitted
}

// Describe implements prometheus.Collector.
func (*LagMonitor) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{
		lagRecordsDesc, lagSecondsDesc, lagWorstDesc, lagDeletedDesc, lagUnknownDesc, lagUnknownAgeDesc, lagStalledDesc,
		archivedDesc, membersDesc, stateDesc, groupsDesc, loadingDesc, omittedDesc,
	} {
		out <- desc
	}
}

// Collect implements prometheus.Collector.
func (m *LagMonitor) Collect(out chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labels...)
	}
	report := m.report.Load()
	gauge(loadingDesc, float64(m.loading.Load()))
	gauge(omittedDesc, float64(report.omittedGroups), "group")
	gauge(omittedDesc, float64(report.omittedTopics), "topic")
	for state, count := range report.byState {
		gauge(groupsDesc, float64(count), state)
	}
	for _, g := range report.groups {
		label := groupLabel(g.id)
		gauge(membersDesc, float64(g.members), label)
		gauge(stateDesc, 1, label, g.state)
	}
	for _, t := range report.topics {
		label := groupLabel(t.group)
		gauge(lagUnknownDesc, float64(t.unknown), label, t.topic)
		gauge(lagStalledDesc, t.stalled.Seconds(), label, t.topic)
		gauge(lagDeletedDesc, float64(t.deleted), label, t.topic)
		if t.unknown == 0 { // a partial sum would look like progress
			gauge(lagRecordsDesc, float64(t.records), label, t.topic)
			gauge(lagWorstDesc, float64(t.worst), label, t.topic)
		}
		if t.queue && t.unknown == 0 {
			gauge(archivedDesc, float64(t.archived), label, t.topic)
		}
		gauge(lagUnknownAgeDesc, float64(t.unknownAges), label, t.topic)
		if t.unknownAges == 0 || t.age > 0 { // a lower bound keeps the alert working
			gauge(lagSecondsDesc, t.age.Seconds(), label, t.topic)
		}
	}
}
