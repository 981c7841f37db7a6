package fetcher

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/node/internal/loop"
	"github.com/highwater-io/highwater/pkg/node/internal/replicas/throttle"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/wire"
)

// Limits of a replica fetch.
const (
	// replicaFetchMaxBytes is Kafka's default of replica.fetch.max.bytes.
	replicaFetchMaxBytes = 1 << 20
	// replicaFetchResponseMaxBytes leaves room for the partition headers in a buffer of 4 MiB. A follower holds one
	// response for each leader, and Kafka's 10 MiB would take buffers of 16 MiB.
	replicaFetchResponseMaxBytes = 4<<20 - 128<<10
)

const (
	// overtakePause is between a request and one that overtakes it, so that replicas that change together share it.
	overtakePause = 2 * time.Millisecond
	// flushLinger limits how long a request waits for the flushes of the last response. It exceeds an fsync of a
	// network disk, because each replica that finishes later leaves the session and rejoins it with an overtaking
	// request.
	flushLinger = 10 * time.Millisecond
	// replicaFetchPatience is the longest wait for a response: Kafka's replica.socket.timeout.ms.
	replicaFetchPatience = 30 * time.Second
)

// fetchLoop fetches on one route, in a fetch session. The leader delays a request while it has no new records. If a
// fetch position changes meanwhile, the next request overtakes the delayed one. It uses the other of 2 connections,
// because the responses on one connection arrive in order.
//
// The goroutine that reads a response also appends it and sends the next request. The loop's own goroutine runs only
// for timers and for changes from elsewhere.
type fetchLoop struct {
	owner       *Fetchers
	route       Route
	connections [2]string // the names of its 2 connections in the pool
	kick        chan struct{}
	// throttles all limit the route.
	throttles []*throttle.Throttle

	// Guarded by the owner's mutex: the replicas whose fetch positions the loop must read again.
	changed   []Replica
	isChanged map[Replica]bool
	handling  bool // a response is being handled, after which changed is read without a kick

	mu        sync.Mutex // taken before a replica's
	stopped   bool
	session   *replication.ReaderSession[Replica]
	flushing  map[Replica]bool // without a fetch position until their log is flushed
	flights   [2]*fetchFlight  // in flight, one for each connection
	current   *fetchFlight     // the one of them that was not overtaken
	lastSent  time.Time
	linger    time.Time     // until when a request waits for flushes
	pause     time.Time     // no request before
	patience  time.Duration // derived from recent response times; see timeout
	declined  bool          // the leader keeps no session for this node
	lost      int           // consecutive lost sessions
	lastError string        // already logged
}

// fetchFlight is a request in flight.
type fetchFlight struct {
	connection int
	request    replication.ReaderRequest[Replica]
	overtaken  bool

	message *kmsg.FetchRequest
	timeout time.Duration
	peer    *wire.Peer
}

func newFetchLoop(f *Fetchers, route Route) *fetchLoop {
	name := wire.LaneFetch + "/" + route.String()
	return &fetchLoop{
		owner: f, route: route, throttles: route.Throttles(f.Throttles), kick: make(chan struct{}, 1),
		isChanged: map[Replica]bool{},
		session:   replication.NewReaderSession[Replica](), flushing: map[Replica]bool{},
		connections: [2]string{name + "/0", name + "/1"},
	}
}

func (l *fetchLoop) run(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for ctx.Err() == nil {
		l.mu.Lock()
		flight, wait := l.next()
		l.mu.Unlock()
		l.send(ctx, flight)
		timer.Reset(wait)
		select {
		case <-ctx.Done():
		case <-l.kick:
		case <-timer.C:
		}
	}
	l.mu.Lock() // waits for a response that is being appended
	defer l.mu.Unlock()
	l.stopped = true
}

// send starts a request, unless flight is nil. The mutex is not held.
func (l *fetchLoop) send(ctx context.Context, flight *fetchFlight) {
	if flight != nil {
		flight.peer.Start(ctx, flight.message, flight.timeout, func(resp kmsg.Response, err error) {
			l.completed(ctx, flight, resp, err)
		})
	}
}

// completed handles the outcome of a request and sends the next one.
func (l *fetchLoop) completed(ctx context.Context, flight *fetchFlight, resp kmsg.Response, err error) {
	l.mu.Lock()
	if l.stopped {
		l.mu.Unlock()
		return
	}
	l.suspendKicks()
	l.handle(flight, resp, err)
	next, wait := l.next()
	l.mu.Unlock()
	l.send(ctx, next)
	if wait != never {
		loop.Wake(l.kick)
	}
}

// refreshPositions reads the fetch positions of the replicas that have changed.
func (l *fetchLoop) refreshPositions() {
	changed, left := l.changes()
	for _, r := range left {
		l.session.Drop(r)
		delete(l.flushing, r)
	}
	for _, r := range changed {
		position, ok, flushing := r.NextFetch(l.route.Leader)
		if ok {
			l.session.Want(r, position)
		} else {
			l.session.Drop(r)
		}
		if flushing {
			l.flushing[r] = true
		} else {
			delete(l.flushing, r)
		}
	}
}

const never = time.Duration(1<<63 - 1)

// next returns the request to send now, or else how long to wait for one.
func (l *fetchLoop) next() (*fetchFlight, time.Duration) {
	l.refreshPositions()
	now := time.Now()
	wait := l.pause.Sub(now)
	switch {
	case l.session.Len() == 0 && l.current == nil:
		return nil, never
	case l.current == nil && len(l.flushing) > 0:
		wait = max(wait, l.linger.Sub(now))
	case l.current == nil:
	case !l.current.request.Full() && l.session.Established() && l.session.Changed():
		wait = max(wait, l.lastSent.Add(overtakePause).Sub(now))
	default:
		return nil, never
	}
	if wait > 0 {
		return nil, wait
	}
	maxBytes := replicaFetchResponseMaxBytes
	for _, t := range l.throttles {
		maxBytes, wait = t.Allow(l.owner.Env.Clock.Now(), maxBytes)
		if wait > 0 {
			return nil, wait
		}
	}
	connection := 0
	for l.flights[connection] != nil {
		connection++
		if connection == len(l.flights) {
			return nil, never // until one of them completes
		}
	}
	if l.current != nil {
		l.current.overtaken = true
	}
	flight := &fetchFlight{connection: connection, request: l.session.Next()}
	l.flights[connection] = flight
	l.current = flight
	l.lastSent = now
	clear(l.flushing) // a slow flush or a backoff delays only one request
	var err error
	flight.peer, err = l.peer(connection)
	if err != nil {
		l.handle(flight, nil, err)
		return nil, time.Until(l.pause)
	}
	flight.message = l.message(&flight.request, maxBytes)
	flight.timeout = l.timeout()
	return flight, never
}
