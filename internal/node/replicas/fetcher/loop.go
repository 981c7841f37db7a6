package fetcher

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/relaying"
	"github.com/highwater-io/highwater/internal/node/replicas/throttle"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/replication"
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
	// throttledPause is between checks whether a throttle allows another request in flight.
	throttledPause = 20 * time.Millisecond
	// replicaFetchPatience is the longest wait for a response: Kafka's replica.socket.timeout.ms.
	replicaFetchPatience = 30 * time.Second
)

// fetchLoop fetches on one route, in a fetch session. The leader delays a request while it has no new records. If a
// fetch position changes meanwhile, the next request overtakes the delayed one. It uses the other of 2 connections,
// because the responses on one connection arrive in order. A pipelined session has all its requests on one.
//
// The goroutine that reads a response also appends it and sends the next request. The loop's own goroutine runs only
// for timers and for changes from elsewhere.
type fetchLoop struct {
	owner       *Fetchers
	route       Route
	connections [2]string          // the names of its 2 connections in the pool
	inboxes     [2]*relaying.Inbox // of the connections, on LaneRelayed
	kick        chan struct{}
	// throttles all limit the route.
	throttles []*throttle.Throttle
	confirmed atomic.Int64 // see LastConfirmed

	// Guarded by the owner's mutex: the replicas whose fetch positions the loop must read again.
	changed   []Replica
	isChanged map[Replica]bool
	handling  bool // a response is being handled, after which changed is read without a kick

	mu        sync.Mutex // taken before a replica's
	stopped   bool
	session   *replication.ReaderSession[Replica]
	flushing  map[Replica]bool // without a fetch position until their log is flushed
	flights   [2]int           // the number of requests in flight on each connection
	pending   []*fetchFlight   // those of them that are of this session and were not overtaken, oldest first
	pipeline  pipeline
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
	sent       time.Time
	pipelined  bool
	measured   bool // its response gives a sample of the round trip
	probe      bool // it requests no records
}

func newFetchLoop(f *Fetchers, route Route) *fetchLoop {
	name := wire.LaneFetch + "/" + route.String()
	return &fetchLoop{
		owner: f, route: route, throttles: route.Throttles(f.Throttles), kick: make(chan struct{}, 1),
		isChanged: map[Replica]bool{},
		session:   replication.NewReaderSession[Replica](), flushing: map[Replica]bool{},
		connections: [2]string{name + "/0", name + "/1"}, inboxes: newInboxes(f.Relay, route),
	}
}

func (l *fetchLoop) run(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for ctx.Err() == nil {
		l.mu.Lock()
		wait := l.sendDue(ctx)
		l.mu.Unlock()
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

// completed handles the outcome of a request and sends the next one.
func (l *fetchLoop) completed(ctx context.Context, flight *fetchFlight, resp kmsg.Response, err error) {
	l.mu.Lock()
	if l.stopped {
		l.mu.Unlock()
		return
	}
	l.suspendKicks()
	l.handle(flight, resp, err)
	wait := l.sendDue(ctx)
	l.mu.Unlock()
	if wait != never {
		loop.Wake(l.kick)
	}
}

// refreshPositions reads the fetch positions of the replicas that have changed.
func (l *fetchLoop) refreshPositions() {
	changed, left := l.changes()
	for _, r := range left {
		l.drop(r)
		delete(l.flushing, r)
	}
	for _, r := range changed {
		position, ok, flushing := r.NextFetch(l.route.Leader)
		if ok {
			l.want(r, position)
		} else {
			l.drop(r)
		}
		if flushing {
			l.flushing[r] = true
		} else {
			delete(l.flushing, r)
		}
	}
}

// want fetches a replica from a position.
func (l *fetchLoop) want(r Replica, position replication.FetchPosition) {
	if l.pipeline.on() && !l.pipeline.continues(r, position) {
		l.restartStream(r, position)
		return
	}
	l.session.Want(r, position)
}

// drop stops fetching a replica.
func (l *fetchLoop) drop(r Replica) {
	r.Lease().leave(l)
	l.session.Drop(r)
	delete(l.pipeline.streams, r)
}

const never = time.Duration(1<<63 - 1)

// sendDue sends the requests that are due, and returns how long to wait for the next. It keeps the mutex while it
// writes, so that the requests of a connection keep the order of their session epochs.
func (l *fetchLoop) sendDue(ctx context.Context) time.Duration {
	l.refreshPositions()
	l.updatePipeline()
	for {
		now := time.Now()
		if wait := l.delay(now); wait > 0 {
			return wait
		}
		maxBytes, wait := l.allowance()
		if wait > 0 {
			return wait
		}
		connection, ok := l.freeConnection()
		if !ok {
			return never // until one of them completes
		}
		l.send(ctx, now, connection, maxBytes)
	}
}

// delay returns the time until the next request is due.
func (l *fetchLoop) delay(now time.Time) time.Duration {
	wait, pending := l.pause.Sub(now), len(l.pending)
	switch {
	case pending == 0 && l.session.Len() == 0:
		return never
	case pending == 0 && len(l.flushing) > 0:
		return max(wait, l.linger.Sub(now))
	case pending == 0:
		return wait
	case !l.session.Established():
		return never
	case l.pipeline.drains(now, pending):
		return l.pipeline.nextBy.Sub(now)
	case l.pipeline.sendsAhead(pending) && l.session.Len() > 0:
		return wait
	case l.session.Changed():
		return max(wait, l.lastSent.Add(overtakePause).Sub(now))
	}
	return never
}

// allowance returns the size of the next response, or how long the throttles delay its request.
func (l *fetchLoop) allowance() (maxBytes int, wait time.Duration) {
	maxBytes = l.responseBytes()
	// A throttle counts a response when it arrives, so a request is sent ahead only if it covers those in flight too.
	inFlight := 0
	if l.pipeline.on() {
		inFlight = len(l.pending) * max(maxBytes, l.pipeline.lastBytes) // a batch can exceed the limit
	}
	for _, t := range l.throttles {
		allowed, wait := t.Allow(l.owner.Env.Clock.Now(), inFlight+maxBytes)
		if wait > 0 {
			return 0, wait
		}
		if inFlight > 0 && allowed <= inFlight {
			return 0, throttledPause
		}
		maxBytes = allowed - inFlight
	}
	return maxBytes, 0
}

// freeConnection returns the connection for the next request, unless it must wait for a response.
func (l *fetchLoop) freeConnection() (int, bool) {
	if l.pipeline.on() && len(l.pending) > 0 {
		return l.pending[0].connection, len(l.pending) < l.pipeline.window+fetchstream.Spare
	}
	connection := slices.Index(l.flights[:], 0)
	return connection, connection >= 0
}

// send starts a request.
func (l *fetchLoop) send(ctx context.Context, now time.Time, connection, maxBytes int) {
	flight := &fetchFlight{connection: connection, request: l.session.Next(), sent: now}
	if flight.request.Full() {
		l.beginSession(flight.request.Partitions)
	}
	flight.pipelined, flight.measured = l.pipeline.on(), l.measures(now)
	if flight.probe = len(l.pending) == 0 && l.pipeline.needsProbe(now); flight.probe {
		maxBytes = 0
	}
	if !flight.pipelined {
		l.pending = l.pending[:0] // overtaken
	}
	l.pending = append(l.pending, flight)
	l.flights[connection]++
	l.lastSent = now
	clear(l.flushing) // a slow flush or a backoff delays only one request
	peer, err := l.peer(connection)
	if err != nil {
		l.handle(flight, nil, err)
		return
	}
	timeout, handler := l.throughInbox(connection, l.timeout(), func(resp kmsg.Response, err error) {
		l.completed(ctx, flight, resp, err)
	})
	peer.Start(ctx, l.message(flight, maxBytes), timeout, handler)
}
