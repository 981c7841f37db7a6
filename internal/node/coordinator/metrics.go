package coordinator

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/internal/node/metric"
	"github.com/highwater-io/highwater/pkg/group"
)

// Metrics are the counters of the group coordinator.
type Metrics struct {
	events map[group.EventKind]prometheus.Counter
	loads  prometheus.Histogram
}

// NewMetrics creates and registers the metrics.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	m := &Metrics{
		events: map[group.EventKind]prometheus.Counter{
			group.Rebalanced:    metric.NewCounter("group_rebalances_total", "New assignments of classic groups and new target assignments of consumer groups."),
			group.MemberExpired: metric.NewCounter("group_members_expired_total", "Group members that were removed for missing a session or rebalance timeout."),
			group.LimitReached:  metric.NewCounter("group_limit_rejections_total", "Group requests that were rejected by a size or memory limit."),
		},
		loads: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "highwater_group_partition_load_seconds", Help: "Time from becoming leader of a partition of __consumer_offsets until its groups are served.",
			Buckets: prometheus.ExponentialBuckets(0.005, 4, 7),
		}),
	}
	for _, counter := range m.events {
		registry.MustRegister(counter)
	}
	registry.MustRegister(m.loads)
	return m
}

func (m *Metrics) loaded(took time.Duration) { m.loads.Observe(took.Seconds()) }

// eventLog counts the events of all shards and logs them. Clients cause them, so each level's rate is limited.
type eventLog struct {
	logger         *slog.Logger
	metrics        *Metrics
	info, warnings *rate.Limiter
}

func newEventLog(logger *slog.Logger, metrics *Metrics) *eventLog {
	return &eventLog{logger: logger, metrics: metrics, info: rate.NewLimiter(20, 500), warnings: rate.NewLimiter(0.2, 10)}
}

var eventMessages = map[group.EventKind]string{
	group.Rebalanced:     "a group has a new assignment",
	group.MemberExpired:  "removed a group member",
	group.Migrated:       "a group changed its protocol",
	group.OffsetsExpired: "deleted a group's offsets",
	group.LimitReached:   "a group reached a limit",
	group.RecordSkipped:  "skipped a record of " + group.OffsetsTopic,
}

func (l *eventLog) observe(e group.Event) {
	if counter := l.metrics.events[e.Kind]; counter != nil {
		counter.Inc()
	}
	level, limiter := slog.LevelInfo, l.info
	if e.Kind == group.LimitReached || e.Kind == group.RecordSkipped {
		level, limiter = slog.LevelWarn, l.warnings
	}
	if limiter.Allow() {
		l.logger.Log(context.Background(), level, eventMessages[e.Kind], "group", e.Group, "detail", e.Message)
	}
}
