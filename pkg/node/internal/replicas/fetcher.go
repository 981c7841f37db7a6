package replicas

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/wire"
)

// fetchers follows the leaders of all partitions that this node follows. Each leader has a loop for each fetchLane, with
// its own session, connections and byte limits, so that a slow leader, a large response or a flush delays no other partitions.
type fetchers struct {
	manager   *Manager
	pool      *wire.Pool
	clusterID string

	mu      sync.Mutex
	ctx     context.Context
	running loop.Group
	loops   map[fetchRoute]*fetchLoop
	of      map[*Replica]*fetchLoop
	failing map[*Replica]*fetchFailure
}

// fetchRoute is from whom a replica fetches, and in what company.
type fetchRoute struct {
	leader ident.NodeID // ident.NoNode: from nobody
	lane   fetchLane
	// listed is set for replicas in follower.replication.throttled.replicas that have not caught up.
	listed bool
}

// String names the route's connections, and the route in log messages.
func (r fetchRoute) String() string {
	if r.listed {
		return string(r.lane) + "-throttled"
	}
	return string(r.lane)
}

// fetchLane keeps apart what must not wait for each other.
type fetchLane string

const (
	laneInSync  fetchLane = "in-sync"  // acks=all waits for these
	laneFlushed fetchLane = "flushed"  // in sync with flush: Always: a request waits for the flushes of the last response
	laneCatchUp fetchLane = "catch-up" // not in the ISR: large answers, cold data
	laneCopy    fetchLane = "copy"     // that a reassignment adds here, until they have caught up: throttled
)

func newFetchers(m *Manager, dialer *wire.Dialer) *fetchers {
	return &fetchers{
		manager: m, pool: &wire.Pool{Dialer: dialer}, clusterID: m.cfg.ClusterID.String(),
		loops: map[fetchRoute]*fetchLoop{}, of: map[*Replica]*fetchLoop{}, failing: map[*Replica]*fetchFailure{},
	}
}

// start lets loops run until ctx ends; those that were asked for before begin now.
func (f *fetchers) start(ctx context.Context, running *sync.WaitGroup) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ctx = ctx
	f.running.StopWith(ctx, running)
	for _, loop := range f.loops {
		f.launch(loop)
	}
}

func (f *fetchers) launch(loop *fetchLoop) {
	f.running.Go(func() { loop.run(f.ctx) })
}

// route is from whom a replica fetches. Between two questions, backing off or truncating, it stays with its leader. The
// replica's mutex is held.
func (r *Replica) route() fetchRoute {
	core := r.partition.Core()
	if r.closed || core.Role() != replication.Follower {
		return fetchRoute{leader: ident.NoNode}
	}
	route := fetchRoute{leader: core.CurrentLeader(), lane: laneInSync}
	self := r.manager.cfg.NodeID
	if !slices.Contains(core.Metadata().ISR, self) {
		route.lane, route.listed = laneCatchUp, r.throttled.asFollower && !core.ReachedLeader()
		if p, ok := r.manager.Image().Partition(r.id); ok && slices.Contains(p.Adding, self) && !core.ReachedLeader() {
			route.lane = laneCopy
		}
	} else if core.FlushAlways() {
		route.lane = laneFlushed
	}
	return route
}

// follow has a replica fetched for on its route, where its next question has changed. The replica's mutex is held, so
// that the newest word is the last.
func (f *fetchers) follow(r *Replica, route fetchRoute) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if old := f.of[r]; old != nil && old.route != route {
		delete(f.of, r)
		delete(f.failing, r)
		old.change(r)
	}
	if route.leader == ident.NoNode {
		return
	}
	loop := f.loops[route]
	if loop == nil {
		loop = newFetchLoop(f, route)
		f.loops[route] = loop
		if f.ctx != nil && f.ctx.Err() == nil {
			f.launch(loop)
		}
	}
	f.of[r] = loop
	loop.change(r)
}

// change tells a loop that a replica has another question for it, or none any more. The mutex is held.
func (l *fetchLoop) change(r *Replica) {
	if !l.isChanged[r] {
		l.isChanged[r] = true
		l.changed = append(l.changed, r)
	}
	if !l.handling {
		loop.Wake(l.kick)
	}
}

// suspendKicks spares the loop's goroutine the changes that a response causes. The caller calls changes afterward.
func (l *fetchLoop) suspendKicks() {
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	l.handling = true
}

// changes are the replicas of which change was told since; those that the loop does not fetch for any more come apart.
func (l *fetchLoop) changes() (changed, left []*Replica) {
	f := l.owner
	f.mu.Lock()
	defer f.mu.Unlock()
	changed = make([]*Replica, 0, len(l.changed))
	for _, r := range l.changed {
		if f.of[r] == l {
			changed = append(changed, r)
		} else {
			left = append(left, r)
		}
	}
	clear(l.changed)
	clear(l.isChanged)
	l.changed, l.handling = l.changed[:0], false
	return changed, left
}

// fetchFailure is a partition that its leader answers with an error.
type fetchFailure struct {
	code  int16
	since time.Time
	told  bool
}

// failureTold is for how long an answer has to be an error before it is told: while leaders change everybody hears some.
const failureTold = 3 * time.Second

// failed notes an answer with an error that a loop had. The core backs off with this partition alone. Of a replica that
// was closed meanwhile, or is another loop's by now, nothing is noted: nobody would end it.
func (f *fetchers) failed(l *fetchLoop, r *Replica, code int16) {
	err := kafkaError(code)
	f.manager.metrics.fetchErrors.WithLabelValues(err.Message).Inc()
	f.mu.Lock()
	if f.of[r] != l {
		f.mu.Unlock()
		return
	}
	failure := f.failing[r]
	if failure == nil {
		failure = &fetchFailure{since: time.Now()}
		f.failing[r] = failure
	}
	if failure.code != code {
		failure.code, failure.told = code, false
	}
	tell := !failure.told && time.Since(failure.since) >= failureTold
	failure.told = failure.told || tell
	f.mu.Unlock()
	if tell {
		f.manager.logger.Warn("failed to fetch a partition from its leader; retrying with backoff",
			"topic", r.topic, "index", r.id.Index, "leader", l.route.leader, "error", err)
	}
}

// succeeded ends that.
func (f *fetchers) succeeded(l *fetchLoop, r *Replica) {
	f.mu.Lock()
	failure := f.failing[r]
	delete(f.failing, r)
	f.mu.Unlock()
	if failure != nil && failure.told {
		f.manager.logger.Info("resumed fetching a partition", "topic", r.topic, "index", r.id.Index, "leader", l.route.leader)
	}
}
