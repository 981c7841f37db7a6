package fetcher

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/relaying"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/node/replicas/throttle"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Replica is a follower replica. It is used as a map key. Its methods are called with a loop's mutex held, and may call
// Fetchers.Follow.
type Replica interface {
	ID() ident.TopicPartition
	Topic() string
	// NextFetch returns the position to fetch from a leader. If there is none, flushing reports whether the replica may
	// be waiting for a flush.
	NextFetch(leader ident.NodeID) (position replication.FetchPosition, ok, flushing bool)
	// HandleResponse applies a partition's response before it returns.
	HandleResponse(exec.FetchResponse)
	// Lease must not block.
	Lease() *Lease
}

// LeaderObserver learns which leaders are reachable.
type LeaderObserver interface {
	FetchFailed(leader ident.NodeID, err error)
	FetchSucceeded(leader ident.NodeID)
}

// Options are the dependencies of Fetchers.
type Options struct {
	Env *host.Env
	// Pool holds the connections to the leaders. The caller closes it after the loops have ended.
	Pool        *wire.Pool
	Lookup      func(ident.TopicPartition) (Replica, bool)
	BrokerEpoch func() int64
	Leaders     LeaderObserver
	Throttles   *throttle.Set
	Metrics     Metrics
	// Relay may be nil if no route has LaneRelayed.
	Relay *relaying.Service
}

// Fetchers assigns each follower replica to the loop of its Route. It is safe for concurrent use.
type Fetchers struct {
	Options
	clusterID string

	mu      sync.Mutex // taken after a replica's and a loop's
	ctx     context.Context
	running loop.Group
	loops   map[Route]*fetchLoop
	of      map[Replica]*fetchLoop
	failing map[Replica]*fetchFailure

	pipelined atomic.Int64 // the number of loops with a pipelined session that has partitions
}

// Route selects the loop that fetches for a replica.
type Route struct {
	Leader ident.NodeID // ident.NoNode if the replica does not fetch
	Lane   Lane
	// Listed is set for replicas in follower.replication.throttled.replicas that have not caught up.
	Listed bool
	// Flushed is set for replicas with flush: Always. A request waits for the flushes of the last response, so their
	// loops are not pipelined.
	Flushed bool
}

// String names the route's connections, and the route in log messages.
func (r Route) String() string {
	name := string(r.Lane)
	if r.Flushed {
		name += "-flushed"
	}
	if r.Listed {
		name += "-throttled"
	}
	return name
}

// Throttles returns the throttles that apply to the route.
func (r Route) Throttles(set *throttle.Set) (all []*throttle.Throttle) {
	if r.Lane == LaneCopy {
		all = append(all, set.Copies)
	}
	if r.Listed {
		all = append(all, set.Follower)
	}
	return all
}

// Lane is a fetcher class. It separates replicas that must not wait for each other.
type Lane string

// The fetcher classes.
const (
	LaneInSync  Lane = "in-sync"  // acks=all waits for these
	LaneRelayed Lane = "relayed"  // in sync, and its records come through the bucket
	LaneCatchUp Lane = "catch-up" // not in the ISR: large responses, cold data
	LaneCopy    Lane = "copy"     // added by a reassignment and not caught up: throttled
)

// New returns fetchers that are idle until Start.
func New(o Options) *Fetchers {
	return &Fetchers{
		Options: o, clusterID: o.Env.Config.ClusterID.String(),
		loops: map[Route]*fetchLoop{}, of: map[Replica]*fetchLoop{}, failing: map[Replica]*fetchFailure{},
	}
}

// RouteOf returns the route on which a replica is fetched, if any.
func (f *Fetchers) RouteOf(r Replica) (Route, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if l := f.of[r]; l != nil {
		return l.route, true
	}
	return Route{}, false
}

// Start runs the existing and future loops until ctx ends.
func (f *Fetchers) Start(ctx context.Context, running *sync.WaitGroup) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ctx = ctx
	f.running.StopWith(ctx, running)
	for _, loop := range f.loops {
		f.launch(loop)
	}
}

func (f *Fetchers) launch(loop *fetchLoop) {
	f.running.Go(func() { loop.run(f.ctx) })
}

// Follow reports that a replica's route or fetch position has changed. The caller holds the replica's mutex, so that
// updates keep their order. Follow never calls the replica.
func (f *Fetchers) Follow(r Replica, route Route) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if old := f.of[r]; old != nil && old.route != route {
		delete(f.of, r)
		delete(f.failing, r)
		old.change(r)
	}
	if route.Leader == ident.NoNode {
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

// change notifies a loop that a replica has a new fetch position or has left. The owner's mutex is held.
func (l *fetchLoop) change(r Replica) {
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

// changes returns the replicas that have changed since the last call, and separately those that have left the loop.
func (l *fetchLoop) changes() (changed, left []Replica) {
	f := l.owner
	f.mu.Lock()
	defer f.mu.Unlock()
	changed = make([]Replica, 0, len(l.changed))
	for _, r := range l.changed {
		if f.of[r] == l {
			changed = append(changed, r)
			r.Lease().join(l) // under the mutex, so that the loop of an earlier route cannot take it back
		} else {
			left = append(left, r)
		}
	}
	clear(l.changed)
	clear(l.isChanged)
	l.changed = l.changed[:0]
	l.handling = false
	return changed, left
}
