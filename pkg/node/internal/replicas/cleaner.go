package replicas

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/node/internal/config"
	"github.com/highwater-io/highwater/pkg/nodefact"
)

// shortMapShare is the fraction of the key map's size that the worker for short runs has in addition.
const shortMapShare = 8

// cleaner compacts the logs of topics with cleanup.policy=compact. A periodic survey queues the logs that are due. They
// take turns: each gets one run and then queues again, however dirty it is. Small logs have their own worker, so that they
// do not wait for a run that takes hours. Both workers share one I/O rate.
type cleaner struct {
	manager     *Manager
	metrics     *cleanerMetrics
	long, short *cleanWorker
	pacer       pacer
	writing     atomic.Int64 // log.CleanOptions.Writing
	// reconfigured is signalled when the broker's configs change.
	reconfigured chan struct{}

	mu       sync.Mutex // never held with a replica's
	statuses map[*Replica]*cleanStatus
	// busy are the directories of the replicas that are queued or being compacted. A recreated topic reuses the directory,
	// and its run must not meet the temporary files of its predecessor's.
	busy     map[string]bool
	problems []nodefact.CompactionProblem // sorted; replaced, never modified
	lastRun  time.Time
}

func newCleaner(m *Manager) *cleaner {
	mapBytes := m.cfg.CleanerMapBytes
	if mapBytes == 0 {
		mapBytes = min(config.DefaultCleanerMapBytes, m.memory.CleanerMapBytes)
	}
	c := &cleaner{
		manager: m, reconfigured: make(chan struct{}, 1),
		statuses: map[*Replica]*cleanStatus{}, busy: map[string]bool{}, lastRun: time.Now(),
	}
	c.pacer.rate = func() float64 {
		return brokerconfig.CleanerBytesPerSecond(m.Image(), m.cfg.NodeID, float64(m.cfg.CleanerIOBytes))
	}
	c.long, c.short = newCleanWorker(c, mapBytes), newCleanWorker(c, mapBytes/shortMapShare)
	c.metrics = newCleanerMetrics(c)
	m.facts.SetCompaction(c.reported)
	return c
}

// run compacts until ctx ends.
func (c *cleaner) run(ctx context.Context) {
	for _, w := range []*cleanWorker{c.long, c.short} {
		w.start(ctx)
		defer w.queue.stop()
	}
	for last := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-c.reconfigured:
		case <-time.After(c.interval() - time.Since(last)):
			if last = time.Now(); c.manager.dir.Offline() == nil {
				c.survey(ctx)
			}
		}
	}
}

// The bounds of log.cleaner.backoff.ms. A survey locks every replica, and problems are reported only after one.
const minCleanerBackoff, maxCleanerBackoff = 100 * time.Millisecond, time.Hour

// interval returns the time between the starts of two surveys.
func (c *cleaner) interval() time.Duration {
	m := c.manager
	if backoff := brokerconfig.Duration(m.Image(), m.cfg.NodeID, brokerconfig.CleanerBackoff, -1); backoff >= 0 {
		return min(max(backoff, minCleanerBackoff), maxCleanerBackoff)
	}
	return m.cfg.Timing.CleanerInterval
}

// survey queues the logs that are due, and publishes the problems.
func (c *cleaner) survey(ctx context.Context) {
	compacted := map[*Replica]bool{}
	c.manager.eachReplica(func(r *Replica) {
		if ctx.Err() == nil && r.prepareCompaction(ctx) {
			compacted[r] = true
			c.consider(r)
		}
	})
	c.mu.Lock()
	for r := range c.statuses {
		if !compacted[r] {
			delete(c.statuses, r)
		}
	}
	c.mu.Unlock()
	c.publish()
}

// prepareCompaction makes as much of a log cleanable as its settings allow: it seals what max.compaction.lag.ms requires,
// flushes the sealed segments, and reads the timestamps for min.compaction.lag.ms. It returns false for a log that is not
// compacted.
func (r *Replica) prepareCompaction(ctx context.Context) bool {
	nowMs := r.manager.clock.WallMillis()
	r.mu.Lock()
	settings, dirtyFrom := r.partition.Log().Settings().Compaction, r.partition.Log().CleanOffset()
	r.mu.Unlock()
	if !settings.Enabled {
		return false
	}
	r.do(func(now ident.Instant, p *exec.Partition) { _ = p.RollForCompaction(now, nowMs) }) // an error takes the directory offline
	r.flushSealed()
	if settings.MinLagMs > 0 {
		r.verifyTimestamps(ctx, dirtyFrom, nowMs-settings.MinLagMs)
	}
	return true
}

// consider observes a replica, and queues it if it is due.
func (c *cleaner) consider(r *Replica) {
	o := cleanObservation{holder: ident.NoNode}
	var err error
	r.do(func(now ident.Instant, p *exec.Partition) {
		l := p.Log()
		o.CleanState, _, err = p.Dirtiness(now, c.manager.clock.WallMillis())
		o.start, o.dirtyFrom = l.StartOffset(), max(l.CleanOffset(), l.StartOffset())
		o.minLag = time.Duration(min(l.Settings().Compaction.MinLagMs, int64(never/time.Millisecond))) * time.Millisecond
		o.hold, o.holder = p.TombstoneHold(now)
	})
	now := c.manager.clock.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status(r)
	if err != nil {
		s.failed(now, err)
		return
	}
	s.observe(now, o)
	due, short := s.due(now)
	if !due || c.busy[r.dir] {
		return
	}
	c.busy[r.dir] = true
	if short {
		c.short.queue.want(r)
	} else {
		c.long.queue.want(r)
	}
}

// status requires the mutex.
func (c *cleaner) status(r *Replica) *cleanStatus {
	if c.statuses[r] == nil {
		c.statuses[r] = &cleanStatus{seen: cleanObservation{holder: ident.NoNode}}
	}
	return c.statuses[r]
}

// ran records the outcome of a replica's turn. A log that made progress and is still due queues again immediately.
func (c *cleaner) ran(r *Replica, w *cleanWorker, stats log.CleanStats, done bool, err error) {
	c.mu.Lock()
	delete(c.busy, r.dir)
	c.status(r).ran(c.manager.clock.Now(), stats, w == c.short, done, err)
	if done {
		c.lastRun = time.Now()
	}
	c.mu.Unlock()
	if done {
		r.flushSealed()
		c.consider(r)
	}
}

var severity = []string{nodefact.CompactionFailed, nodefact.CompactionNoRoom, nodefact.CompactionOverdue, nodefact.TombstonesHeld}

// publish updates the problems, and notifies the operator if they have changed.
func (c *cleaner) publish() {
	m := c.manager
	var problems []nodefact.CompactionProblem
	c.mu.Lock()
	for r, s := range c.statuses {
		p := nodefact.CompactionProblem{TopicID: r.id.Topic, Index: r.id.Index, Replica: m.cfg.NodeID}
		if p.Reason, p.Message = s.problem(m.clock.Now()); p.Reason == nodefact.TombstonesHeld {
			p.Replica = s.seen.holder
		}
		if p.Reason != "" {
			problems = append(problems, p)
		}
	}
	slices.SortFunc(problems, func(a, b nodefact.CompactionProblem) int {
		return cmp.Or(slices.Index(severity, a.Reason)-slices.Index(severity, b.Reason), slices.Compare(a.TopicID[:], b.TopicID[:]), cmp.Compare(a.Index, b.Index))
	})
	changed := !slices.Equal(problems, c.problems)
	c.problems = problems
	c.mu.Unlock()
	if changed {
		m.facts.Add(nodefact.Fact{Kind: nodefact.CompactionChanged, Time: m.clock.Wall().UTC(), Replica: m.cfg.NodeID})
	}
}

// reported returns the problems for a page of node events.
func (c *cleaner) reported() []nodefact.CompactionProblem {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.problems[:min(len(c.problems), nodefact.MaxCompactionProblems)]
}
