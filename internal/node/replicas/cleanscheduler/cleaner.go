// Package cleanscheduler schedules log compaction and reports the logs on which it fails or falls behind. The compaction
// itself is in internal/storage/log.
package cleanscheduler

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// shortMapShare is the fraction of the key map's size that the worker for short runs has in addition.
const shortMapShare = 8

// Replica is a replica whose log may need compaction. It is used as a map key. Apart from the first 3 methods, which
// must not block, it is called with no lock held.
type Replica interface {
	ID() ident.TopicPartition
	Topic() string
	Dir() string
	// Prepare makes as much of the log cleanable as its settings allow. It returns false if the log is not compacted.
	Prepare(context.Context) bool
	Observe() (Observation, error)
	// Compact performs one run. stats is nil if none began.
	Compact(log.CleanOptions) (stats *log.CleanStats, done bool, err error)
	FlushSealed()
}

// Cleaner compacts the logs of topics with cleanup.policy=compact. A periodic survey queues the logs that are due. They
// take turns: each gets one run and then queues again, however dirty it is. Small logs have their own worker, so that
// they do not wait for a run that takes hours. Both workers share one I/O rate.
type Cleaner struct {
	env         *host.Env
	eachReplica func(func(Replica))
	metrics     *cleanerMetrics
	long, short *cleanWorker
	pacer       pacer
	// reconfigured is signalled when the broker's configs change.
	reconfigured chan struct{}

	mu       sync.Mutex // never held with a replica's
	statuses map[Replica]*cleanStatus
	// busy are the directories of the replicas that are queued or being compacted. A recreated topic reuses the
	// directory, and its run must not meet the temporary files of its predecessor's.
	busy     map[string]bool
	problems []nodeapi.CompactionProblem // sorted; replaced, never modified
	lastRun  time.Time
}

// New returns a cleaner for the replicas that eachReplica visits, and adds its problems to the node events.
func New(env *host.Env, eachReplica func(func(Replica))) *Cleaner {
	mapBytes := env.Config.CleanerMapBytes
	if mapBytes == 0 {
		mapBytes = min(config.DefaultCleanerMapBytes, env.Memory.CleanerMapBytes)
	}
	c := &Cleaner{
		env: env, eachReplica: eachReplica, reconfigured: make(chan struct{}, 1),
		statuses: map[Replica]*cleanStatus{}, busy: map[string]bool{}, lastRun: time.Now(),
	}
	c.pacer.rate = func() float64 {
		return brokerconfig.CleanerBytesPerSecond(env.Image(), env.Config.NodeID, float64(env.Config.CleanerIOBytes))
	}
	c.long = newCleanWorker(c, mapBytes)
	c.short = newCleanWorker(c, mapBytes/shortMapShare)
	c.metrics = newCleanerMetrics(c)
	env.Facts.SetCompaction(c.Problems)
	return c
}

// Run compacts until ctx ends.
func (c *Cleaner) Run(ctx context.Context) {
	for _, w := range []*cleanWorker{c.long, c.short} {
		w.start(ctx)
		defer w.queue.Stop()
	}
	for last, filled := time.Now(), c.env.Dir.Filled(); ; {
		select {
		case <-ctx.Done():
			return
		case <-c.reconfigured:
		case <-filled:
			filled = nil
		case <-time.After(c.interval() - time.Since(last)):
			last = time.Now()
			if c.env.Dir.Offline() == nil {
				c.survey(ctx)
			}
		}
	}
}

// RunOnce compacts the logs that are due, without a rate limit, and publishes the outcome. Tests use it instead of Run.
func (c *Cleaner) RunOnce(ctx context.Context) {
	c.survey(ctx)
	c.short.queue.Wait()
	c.long.queue.Wait()
	c.publish()
}

// Reconfigure reports that the broker's configs have changed. It does not block.
func (c *Cleaner) Reconfigure() { loop.Wake(c.reconfigured) }

// The bounds of log.cleaner.backoff.ms. A survey locks every replica, and problems are reported only after one.
const minCleanerBackoff, maxCleanerBackoff = 100 * time.Millisecond, time.Hour

// fullBackoff replaces log.cleaner.backoff.ms while the data directory is full.
const fullBackoff = time.Second

// interval returns the time between the starts of two surveys.
func (c *Cleaner) interval() time.Duration {
	if c.env.Dir.Full() != nil {
		return min(fullBackoff, c.env.Config.Timing.CleanerInterval)
	}
	backoff := brokerconfig.Duration(c.env.Image(), c.env.Config.NodeID, brokerconfig.CleanerBackoff, -1)
	if backoff >= 0 {
		return min(max(backoff, minCleanerBackoff), maxCleanerBackoff)
	}
	return c.env.Config.Timing.CleanerInterval
}

// survey queues the logs that are due, and publishes the problems.
func (c *Cleaner) survey(ctx context.Context) {
	compacted := map[Replica]bool{}
	c.eachReplica(func(r Replica) {
		if ctx.Err() == nil && r.Prepare(ctx) {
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

// consider observes a replica, and queues it if it is due.
func (c *Cleaner) consider(r Replica) {
	o, err := r.Observe()
	now := c.env.Clock.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status(r)
	if err != nil {
		s.failed(now, err)
		return
	}
	s.observe(now, o)
	due, short := s.due(now)
	if !due || c.busy[r.Dir()] {
		return
	}
	c.busy[r.Dir()] = true
	if short {
		c.short.queue.Add(r)
	} else {
		c.long.queue.Add(r)
	}
}

// status requires the mutex.
func (c *Cleaner) status(r Replica) *cleanStatus {
	if c.statuses[r] == nil {
		c.statuses[r] = &cleanStatus{seen: Observation{Holder: ident.NoNode}}
	}
	return c.statuses[r]
}

// ran records the outcome of a replica's turn. A log that made progress and is still due queues again immediately.
func (c *Cleaner) ran(r Replica, w *cleanWorker, stats log.CleanStats, done bool, err error) {
	c.mu.Lock()
	delete(c.busy, r.Dir())
	c.status(r).ran(c.env.Clock.Now(), stats, w == c.short, done, err)
	if done {
		c.lastRun = time.Now()
	}
	c.mu.Unlock()
	if done {
		r.FlushSealed()
		c.consider(r)
	}
}

var severity = []string{
	nodeapi.CompactionFailed, nodeapi.CompactionNoRoom, nodeapi.CompactionOverdue, nodeapi.TombstonesHeld,
}

// publish updates the problems, and notifies the operator if they have changed.
func (c *Cleaner) publish() {
	var problems []nodeapi.CompactionProblem
	c.mu.Lock()
	for r, s := range c.statuses {
		p := nodeapi.CompactionProblem{TopicID: r.ID().Topic, Index: r.ID().Index, Replica: c.env.Config.NodeID}
		p.Reason, p.Message = s.problem(c.env.Clock.Now())
		if p.Reason == nodeapi.TombstonesHeld {
			p.Replica = s.seen.Holder
		}
		if p.Reason != "" {
			problems = append(problems, p)
		}
	}
	slices.SortFunc(problems, func(a, b nodeapi.CompactionProblem) int {
		return cmp.Or(slices.Index(severity, a.Reason)-slices.Index(severity, b.Reason),
			slices.Compare(a.TopicID[:], b.TopicID[:]), cmp.Compare(a.Index, b.Index))
	})
	changed := !slices.Equal(problems, c.problems)
	c.problems = problems
	c.mu.Unlock()
	if changed {
		c.env.Facts.Add(nodeapi.Fact{
			Kind: nodeapi.CompactionChanged, Time: c.env.Clock.Wall().UTC(), Replica: c.env.Config.NodeID,
		})
	}
}

// Problems returns the problems for a page of node events.
func (c *Cleaner) Problems() []nodeapi.CompactionProblem {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.problems[:min(len(c.problems), nodeapi.MaxCompactionProblems)]
}
