package replicas

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/node/internal/fetchtag"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/wire"
)

// Limits of a replica fetch.
const (
	// replicaFetchMaxBytes is Kafka's default of replica.fetch.max.bytes.
	replicaFetchMaxBytes = 1 << 20
	// replicaFetchResponseMaxBytes leaves room for the partition headers in a buffer of 4 MiB. A follower holds one response
	// for each leader, and Kafka's 10 MiB would take buffers of 16 MiB.
	replicaFetchResponseMaxBytes = 4<<20 - 128<<10
)

const (
	// overtakePause is between a request and one that overtakes it, so that replicas that change together share it.
	overtakePause = 2 * time.Millisecond
	// flushLinger limits how long a request waits for the flushes of the last response. It exceeds an fsync of a network disk,
	// because each replica that finishes later leaves the session and rejoins it with an overtaking request.
	flushLinger = 10 * time.Millisecond
	// replicaFetchPatience is the longest that an answer is waited for: Kafka's replica.socket.timeout.ms.
	replicaFetchPatience = 30 * time.Second
)

// fetchLoop fetches on one route, in a session. The leader holds a request back while it has nothing new. Where a new
// question comes up meanwhile, the next request of the session overtakes that one, on the other of two connections: the
// answers of one come in order.
//
// The goroutine that reads a response also appends it and sends the next request. The loop's own goroutine runs only
// for timers and for changes from elsewhere.
type fetchLoop struct {
	owner *fetchers
	route fetchRoute
	lanes [2]string // of the two connections in the pool
	kick  chan struct{}
	// throttles all limit the route.
	throttles []*throttle

	// Guarded by the owner's mutex: the replicas that the loop has to ask for their next question.
	changed   []*Replica
	isChanged map[*Replica]bool
	handling  bool // a response is being handled, after which changed is read without a kick

	mu       sync.Mutex // taken before a replica's
	stopped  bool
	session  *replication.ReaderSession[*Replica]
	flushing map[*Replica]bool // without a question until their log is flushed
	flights  [2]*fetchFlight   // under way, one for each connection
	current  *fetchFlight      // the one of them that was not overtaken
	lastSent time.Time
	linger   time.Time     // until when a request waits for flushes
	pause    time.Time     // no request before
	patience time.Duration // what the last answers suggest to wait for the next, see timeout
	declined bool          // the leader keeps no session for this node
	lost     int           // sessions in a row
	trouble  string
}

// fetchFlight is a request under way.
type fetchFlight struct {
	connection int
	request    replication.ReaderRequest[*Replica]
	overtaken  bool

	message *kmsg.FetchRequest
	timeout time.Duration
	peer    *wire.Peer
}

func newFetchLoop(f *fetchers, route fetchRoute) *fetchLoop {
	lane := wire.LaneFetch + "/" + route.String()
	return &fetchLoop{
		owner: f, route: route, throttles: f.manager.throttles.on(route), kick: make(chan struct{}, 1), isChanged: map[*Replica]bool{},
		session: replication.NewReaderSession[*Replica](), flushing: map[*Replica]bool{}, lanes: [2]string{lane + "/0", lane + "/1"},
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
		flight.peer.Start(ctx, flight.message, flight.timeout, func(resp kmsg.Response, err error) { l.completed(ctx, flight, resp, err) })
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

// learn asks the replicas that have changed for their next question.
func (l *fetchLoop) learn() {
	changed, left := l.changes()
	for _, r := range left {
		l.session.Drop(r)
		delete(l.flushing, r)
	}
	for _, r := range changed {
		r.mu.Lock()
		position, ok := replication.FetchPosition{}, false
		flushing := false
		if !r.closed {
			position, ok = r.partition.NextFetch()
			ok = ok && position.Leader == l.route.leader
			flushing = !ok && r.partition.Core().FlushAlways()
		}
		r.mu.Unlock()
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
	l.learn()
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
		if maxBytes, wait = t.allow(l.owner.manager.clock.Now(), maxBytes); wait > 0 {
			return nil, wait
		}
	}
	connection := 0
	for l.flights[connection] != nil {
		if connection++; connection == len(l.flights) {
			return nil, never // until one of them is answered
		}
	}
	if l.current != nil {
		l.current.overtaken = true
	}
	flight := &fetchFlight{connection: connection, request: l.session.Next()}
	l.flights[connection], l.current, l.lastSent = flight, flight, now
	clear(l.flushing) // a slow flush or a backoff delays only one request
	var err error
	if flight.peer, err = l.peer(connection); err != nil {
		l.handle(flight, nil, err)
		return nil, time.Until(l.pause)
	}
	flight.message, flight.timeout = l.message(&flight.request, maxBytes), l.timeout()
	return flight, never
}

// timeout is short while answers are quick, so that a dead connection holds acks=all up for seconds only. It grows with
// what requests take, those that were given up too: over a thin link or from a slow disk a large answer would else be
// asked for and thrown away for ever.
func (l *fetchLoop) timeout() time.Duration {
	timing := l.owner.manager.cfg.Timing
	return timing.FetchMaxWait + max(timing.RequestTimeout, l.patience)
}

// peer returns one of the connections to the leader's current address.
func (l *fetchLoop) peer(connection int) (*wire.Peer, error) {
	registered, ok := l.owner.manager.Image().Broker(l.route.leader)
	if !ok {
		return nil, errors.New("the leader is not registered")
	}
	e, ok := registered.Endpoint(string(wire.Internal))
	if !ok {
		return nil, errors.New("the leader has no INTERNAL listener")
	}
	address := net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
	return l.owner.pool.Peer(address, l.lanes[connection]), nil
}

// message is the request as it is sent. One that makes a session is answered at once, so that nothing waits for it.
func (l *fetchLoop) message(r *replication.ReaderRequest[*Replica], maxBytes int) *kmsg.FetchRequest {
	m := l.owner.manager
	req := kmsg.NewPtrFetchRequest()
	req.ClusterID = &l.owner.clusterID
	wire.SetFetchReplica(req, int32(m.cfg.NodeID), m.epoch())
	if !r.Full() || l.declined {
		req.MaxWaitMillis = int32(m.cfg.Timing.FetchMaxWait.Milliseconds())
	}
	req.MinBytes, req.MaxBytes = 1, int32(maxBytes)
	req.SessionID, req.SessionEpoch = r.SessionID, r.SessionEpoch
	topics := map[ident.UUID]int{}
	for _, q := range r.Ask {
		id := q.Key.id
		n, ok := topics[id.Topic]
		if !ok {
			n = len(req.Topics)
			topics[id.Topic] = n
			topic := kmsg.NewFetchRequestTopic()
			topic.Topic, topic.TopicID = q.Key.topic, id.Topic
			req.Topics = append(req.Topics, topic)
		}
		part := kmsg.NewFetchRequestTopicPartition()
		part.Partition = id.Index
		part.CurrentLeaderEpoch = int32(q.Position.LeaderEpoch)
		part.FetchOffset = int64(q.Position.Offset)
		part.LastFetchedEpoch = int32(q.Position.LastFetchedEpoch)
		part.LogStartOffset = int64(q.Position.LogStart)
		part.PartitionMaxBytes = replicaFetchMaxBytes
		fetchtag.SetLogStartPending(&part.UnknownTags, q.Position.LogStartPending)
		fetchtag.SetCompactionBasis(&part.UnknownTags, q.Position.CompactionBasis)
		req.Topics[n].Partitions = append(req.Topics[n].Partitions, part)
	}
	clear(topics)
	for _, r := range r.Forget {
		n, ok := topics[r.id.Topic]
		if !ok {
			n = len(req.ForgottenTopics)
			topics[r.id.Topic] = n
			topic := kmsg.NewFetchRequestForgottenTopic()
			topic.Topic, topic.TopicID = r.topic, r.id.Topic
			req.ForgottenTopics = append(req.ForgottenTopics, topic)
		}
		req.ForgottenTopics[n].Partitions = append(req.ForgottenTopics[n].Partitions, r.id.Index)
	}
	return req
}

// handle takes an answer, or learns that there is none.
func (l *fetchLoop) handle(flight *fetchFlight, answer kmsg.Response, err error) {
	l.flights[flight.connection] = nil
	if l.current == flight {
		l.current = nil
		l.patience = min(max(2*time.Since(l.lastSent), l.patience/2), replicaFetchPatience)
	}
	if err != nil {
		l.owner.manager.leaders.FetchFailed(l.route.leader, err)
		if !flight.overtaken { // one that was says nothing of the session
			l.failed(flight, err)
		}
		return
	}
	l.owner.manager.leaders.FetchSucceeded(l.route.leader)
	resp := answer.(*kmsg.FetchResponse)
	if resp.ErrorCode != 0 {
		if !flight.overtaken {
			l.refused(flight, kafkaError(resp.ErrorCode))
		}
		return
	}
	if !l.session.Answered(&flight.request, resp.SessionID) {
		l.failed(flight, fmt.Errorf("the leader responded with fetch session %d instead of %d", resp.SessionID, flight.request.SessionID))
		return
	}
	l.declined, l.lost = flight.request.Full() && resp.SessionID == replication.NoSession, 0
	if l.trouble != "" {
		l.owner.manager.logger.Info("fetching from the leader again", "leader", l.route.leader, "lane", l.route.String())
		l.trouble = ""
	}
	bytes := 0
	for t := range resp.Topics {
		for p := range resp.Topics[t].Partitions {
			part := &resp.Topics[t].Partitions[p]
			l.take(flight, ident.TopicPartition{Topic: resp.Topics[t].TopicID, Index: part.Partition}, part)
			bytes += len(part.RecordBatches)
		}
	}
	l.owner.manager.metrics.replicationReceived.Add(float64(bytes))
	for _, t := range l.throttles {
		t.record(l.owner.manager.clock.Now(), bytes)
	}
	l.linger = time.Now().Add(flushLinger)
}

// refused is for an answer that says that the session is over, or something worse.
func (l *fetchLoop) refused(flight *fetchFlight, err *kerr.Error) {
	over := err == kerr.FetchSessionIDNotFound || err == kerr.InvalidFetchSessionEpoch || err == kerr.FetchSessionTopicIDError
	l.lost++
	if over && l.lost == 1 { // the leader has restarted, or needed its place
		l.session.Lost(&flight.request)
		return
	}
	l.failed(flight, err)
}

// failed begins a new session after a pause.
func (l *fetchLoop) failed(flight *fetchFlight, err error) {
	l.session.Lost(&flight.request)
	m := l.owner.manager
	if err.Error() != l.trouble && !errors.Is(err, context.Canceled) {
		l.trouble = err.Error()
		m.logger.Info("fetch from the leader failed; retrying", "leader", l.route.leader, "lane", l.route.String(), "error", err)
	}
	backoff := m.cfg.Timing.RetryBackoff
	l.pause = time.Now().Add(backoff + rand.N(backoff))
}

// take hands the answer about one partition to its replica, if that still asks what was answered.
func (l *fetchLoop) take(flight *fetchFlight, id ident.TopicPartition, part *kmsg.FetchResponseTopicPartition) {
	r, ok := l.owner.manager.replica(id)
	if !ok {
		return
	}
	asked, ok := l.session.Question(&flight.request, r)
	if !ok {
		return
	}
	if part.ErrorCode != 0 {
		l.owner.failed(l, r, part.ErrorCode)
	} else {
		l.owner.succeeded(l, r)
	}
	diverging := replication.NoEpochEnd
	if part.DivergingEpoch.Epoch != -1 || part.DivergingEpoch.EndOffset != -1 {
		diverging = replication.EpochEnd{Epoch: ident.Epoch(part.DivergingEpoch.Epoch), End: ident.Offset(part.DivergingEpoch.EndOffset)}
	}
	r.do(func(now ident.Instant, p *exec.Partition) {
		before := p.Log().EndOffset()
		work := r.manager.slowLeader.begin(replication.WriteWork, p.Core().Role())
		defer func() { r.manager.slowLeader.end(work, p.Log().EndOffset() > before) }()
		p.HandleFetchResponse(now, exec.FetchResponse{
			Asked: asked, Code: replication.Code(part.ErrorCode),
			HighWatermark: ident.Offset(part.HighWatermark), LeaderLogStart: ident.Offset(part.LogStartOffset),
			Diverging: diverging, Records: part.RecordBatches, LeaderLog: fetchtag.LeaderLog(&part.UnknownTags),
		})
	})
}

// kafkaError names a code, also one that nobody knows.
func kafkaError(code int16) *kerr.Error {
	if err := kerr.TypedErrorForCode(code); err != nil {
		return err
	}
	return &kerr.Error{Message: "CODE_" + strconv.Itoa(int(code)), Code: code}
}
