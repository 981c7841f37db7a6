package coordinator

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/txn"
)

const (
	// The replicas are checked once per overdueInterval, and the coordinators have overdueTimeout for each kind of request.
	overdueInterval, overdueTimeout = 5 * time.Second, 2 * time.Second
	// findInterval is the least time between 2 searches for transactional ids, for which each coordinator visits all of its ids.
	findInterval = 30 * time.Second
)

var (
	idsDesc     = gaugeDesc("transactional_ids", "Transactional ids that this broker coordinates.")
	openDesc    = gaugeDesc("transactions_open", "Open transactions that this broker coordinates.")
	endingDesc  = gaugeDesc("transactions_ending", "Transactions that this broker coordinates and that are committed or aborted, but wait for their markers.")
	overdueDesc = gaugeDesc("transaction_overdue_partitions",
		"Partitions whose last stable offset on this broker is held back by a transaction that hangs or is past its timeout, by reason. "+
			"A follower counts only a transaction that its leader lacks.", "reason")
	stableLagDesc = gaugeDesc("last_stable_offset_max_lag_records", "Largest distance between the high watermark and the last stable offset among the partitions that this broker leads.")
)

// WatchedReplicas is a broker's replicas.
type WatchedReplicas interface {
	Image() *metadata.Image
	View(selected func(topic string, index int32) bool) nodeapi.Broker
	// InTransaction returns the views of the replicas whose views have a transaction.
	InTransaction() []nodeapi.Replica
}

// OverdueOptions are the dependencies of an OverdueMonitor.
type OverdueOptions struct {
	NodeID   ident.NodeID
	Logger   *slog.Logger
	Clock    loop.Clock
	Settings *config.Live
	Replicas WatchedReplicas
	// Each is Transactions.Each.
	Each    func(func(*txn.Shard, txn.Time)) (loading int)
	Request RequestFunc
	// Notify receives a fact whenever the result of Overdue has changed.
	Notify func(nodeapi.Fact) int64
}

// OverdueMonitor finds the transactions that should have ended in the partitions that this broker leads, and those that it has
// as a follower although the leader does not. It reports them as facts and in views,
// and is a prometheus.Collector of the gauges about transactions. A replica without an open transaction costs one
// acquisition of its mutex per check.
type OverdueMonitor struct {
	options  OverdueOptions
	watched  map[ident.TopicPartition]*watchedReplica
	nextFind ident.Instant
	warnings *rate.Limiter
	report   atomic.Pointer[overdueReport]
}

// overdueReport is the result of one check. It is immutable.
type overdueReport struct {
	facts     []nodeapi.OverdueTransaction
	overdue   map[ident.TopicPartition]nodeapi.Transaction
	stableLag ident.Offset
	counts    txn.Counts
}

// NewOverdueMonitor returns a monitor that reports nothing until Run has checked the replicas.
func NewOverdueMonitor(o OverdueOptions) *OverdueMonitor {
	m := &OverdueMonitor{options: o, warnings: rate.NewLimiter(0.2, 10)}
	m.report.Store(&overdueReport{})
	return m
}

// Overdue returns the findings of the latest check. The caller must not modify them.
func (m *OverdueMonitor) Overdue() []nodeapi.OverdueTransaction { return m.report.Load().facts }

// Run checks periodically until ctx ends.
func (m *OverdueMonitor) Run(ctx context.Context) {
	loop.Every(ctx, overdueInterval, func() { m.check(ctx) })
}

func (m *OverdueMonitor) check(ctx context.Context) {
	views := m.options.Replicas.InTransaction()
	now, watched := m.options.Clock.Now(), map[ident.TopicPartition]*watchedReplica{}
	var old []*watchedReplica
	for _, view := range views {
		key := ident.TopicPartition{Topic: view.TopicID, Index: view.Index}
		w := cmp.Or(m.watched[key], &watchedReplica{})
		w.observe(now, view)
		// Any other follower only measures the age, which it needs if it becomes leader.
		if watched[key] = w; view.Role != nodeapi.RoleLeader && !w.mayHangAlone(m.options.NodeID) {
			w.knowledge = knowledge{}
		} else if w.age(now) >= overdueGrace {
			old = append(old, w)
		}
	}
	m.watched = watched
	m.query(ctx, now, old)
	m.publish(now, old)
}

func (m *OverdueMonitor) query(ctx context.Context, now ident.Instant, replicas []*watchedReplica) {
	ask := func(f func(context.Context, *metadata.Image, RequestFunc, []*watchedReplica), about func(*watchedReplica) bool) bool {
		selected := slices.DeleteFunc(slices.Clone(replicas), func(w *watchedReplica) bool { return !about(w) })
		if len(selected) > 0 {
			ctx, cancel := context.WithTimeout(ctx, overdueTimeout)
			defer cancel()
			f(ctx, m.options.Replicas.Image(), m.options.Request, selected)
		}
		return len(selected) > 0
	}
	if now >= m.nextFind && ask(findIDs, func(w *watchedReplica) bool { return w.id == "" }) {
		m.nextFind = now.Add(findInterval)
	}
	ask(describeIDs, func(w *watchedReplica) bool { return w.id != "" })
	ask(describeProducers, func(w *watchedReplica) bool { return w.view.Role != nodeapi.RoleLeader })
}

func (m *OverdueMonitor) publish(now ident.Instant, candidates []*watchedReplica) {
	o, before, report := &m.options, m.report.Load(), &overdueReport{overdue: map[ident.TopicPartition]nodeapi.Transaction{}}
	o.Each(func(s *txn.Shard, _ txn.Time) {
		c, sum := s.Count(), &report.counts
		sum.IDs, sum.Open, sum.Ending = sum.IDs+c.IDs, sum.Open+c.Open, sum.Ending+c.Ending
	})
	for _, w := range m.watched {
		if w.view.Role == nodeapi.RoleLeader {
			report.stableLag = max(report.stableLag, w.view.HighWatermark-*w.view.LastStableOffset)
		}
	}
	slices.SortFunc(candidates, func(a, b *watchedReplica) int {
		return cmp.Or(cmp.Compare(a.view.Topic, b.view.Topic), cmp.Compare(a.view.Index, b.view.Index))
	})
	for _, w := range candidates {
		open, key := *w.view.Transaction, ident.TopicPartition{Topic: w.view.TopicID, Index: w.view.Index}
		if open.Overdue = w.verdict(now, o.Settings.Transactions().MaxTimeout); open.Overdue == nil {
			continue
		}
		fact := nodeapi.OverdueTransaction{TopicID: key.Topic, Index: key.Index, Reason: open.Overdue.Reason, Message: open.Overdue.Message}
		report.overdue[key], report.facts = open, append(report.facts, fact)
		if was := before.overdue[key].Overdue; (was == nil || *was != *open.Overdue) && m.warnings.Allow() {
			o.Logger.Warn("a transaction is overdue, and read_committed consumers wait for it", "topic", w.view.Topic, "index", key.Index, "reason", fact.Reason, "detail", fact.Message)
		}
	}
	report.facts = report.facts[:min(len(report.facts), nodeapi.MaxOverdueTransactions)]
	m.report.Store(report)
	if !slices.Equal(before.facts, report.facts) {
		o.Notify(nodeapi.Fact{Kind: nodeapi.TransactionsChanged, Time: o.Clock.Wall().UTC(), Replica: o.NodeID})
	}
}

// View is that of the replicas, with the overdue transactions marked.
func (m *OverdueMonitor) View(selected func(topic string, index int32) bool) nodeapi.Broker {
	view, overdue := m.options.Replicas.View(selected), m.report.Load().overdue
	for _, r := range view.Replicas {
		checked := overdue[ident.TopicPartition{Topic: r.TopicID, Index: r.Index}]
		open := r.Transaction
		if open == nil || open.Marked && r.Role != nodeapi.RoleLeader { // A follower learns of a marker's commit with its next fetch.
			continue
		}
		if open.ProducerID == checked.ProducerID && open.FirstOffset == checked.FirstOffset {
			open.Overdue = checked.Overdue
		}
	}
	return view
}

// Describe implements prometheus.Collector.
func (*OverdueMonitor) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{idsDesc, openDesc, endingDesc, overdueDesc, stableLagDesc} {
		out <- desc
	}
}

// Collect implements prometheus.Collector.
func (m *OverdueMonitor) Collect(out chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, value int, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), labels...)
	}
	report := m.report.Load()
	gauge(idsDesc, report.counts.IDs)
	gauge(openDesc, report.counts.Open)
	gauge(endingDesc, report.counts.Ending)
	gauge(stableLagDesc, int(report.stableLag))
	byReason := map[string]int{nodeapi.TransactionHanging: 0, nodeapi.CoordinatorDelayed: 0, nodeapi.CoordinatorUnavailable: 0}
	for _, t := range report.overdue {
		byReason[t.Overdue.Reason]++
	}
	for reason, count := range byReason {
		gauge(overdueDesc, count, reason)
	}
}
