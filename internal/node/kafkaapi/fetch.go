package kafkaapi

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/quota"
	"github.com/highwater-io/highwater/internal/node/relaying"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/replication"
)

// fetchMaxBytes limits the records in a response, whatever the request specifies. It is Kafka's fetch.max.bytes.
const fetchMaxBytes = 55 << 20

// Isolation levels (KIP-98).
const (
	readUncommitted = 0
	readCommitted   = 1
)

func validIsolation(level int8) bool { return level == readUncommitted || level == readCommitted }

// fetchHandler serves Fetch for consumers and followers, and owns their fetch sessions (KIP-227).
type fetchHandler struct {
	self      ident.NodeID
	replicas  Replicas
	followers FollowerObserver
	remote    RemoteReader // nil without a bucket
	confirmer *leaderConfirmer
	isolation *isolation
	clock     loop.Clock
	tenancy   tenancy
	memory    *membudget.Budget
	quotas    *quota.Limiter
	metrics   *Metrics
	zones     *zoneDirectory
	producers *producerPriority
	relay     *relaying.Service // nil without a bucket

	sessions *fetchSessions
	// aclChanges counts the changes of ACLs. After one, a session authorizes its idle partitions again.
	aclChanges atomic.Uint64
	// readAsFollower is set once a consumer has read from a follower replica (KIP-392).
	readAsFollower *atomic.Bool
}

// fetchOp is one Fetch request of a follower or a consumer. An evaluation reads the partitions that have changed. If
// they have less than minBytes, the fetch is delayed, and evaluated again when a replica wakes it or its deadline passes.
// At most one evaluation of a reader runs at a time, that of its oldest request.
type fetchOp struct {
	reader   *fetchReader
	req      *wire.Request
	full     bool // the response lists every partition
	minBytes int
	maxBytes int
	arrived  ident.Instant
	deadline ident.Instant
	window   int // see fetchstream.SetWindow
	route    fetchRoute
	relay    relayedFetch
	begun    bool
	stopGone func() bool
	timer    *time.Timer
	// fetchScratch is set only from an evaluation to its response, so a delayed fetch holds none.
	*fetchScratch

	readCommitted  bool
	throttleMillis int32      // by the consumer's quota
	remoteHeld     int64      // of the cache of remote reads, by this evaluation
	leads          leadership // nil until an evaluation has needed it

	// Guarded by the reader's mutex.
	evaluating bool
	again      bool // woken while evaluating
	responded  bool
	expired    bool // before its deadline, to free memory
	overtaken  bool // by the reader's next request
	withheld   bool // the response is empty, because its records exceed the consumer's quota
	// stalledChecks counts the calls of checkLeases since the fetch was last delayed.
	stalledChecks int
	// stopConfirming ends the wait for leads, if there is one.
	stopConfirming context.CancelFunc
}

// handle starts a Fetch request: in the session that it names, in a new session, or without one.
func (h *fetchHandler) handle(req *wire.Request) {
	body := req.Body.(*kmsg.FetchRequest)
	if !validIsolation(body.IsolationLevel) {
		req.Reply(rejectedFetch(body, kerr.InvalidRequest))
		return
	}
	follower, _ := wire.FetchReplica(body)
	now := h.clock.Now()
	if follower >= 0 && body.Version >= 13 {
		h.followers.FollowerRequested(ident.NodeID(follower), now, body)
	}
	op := &fetchOp{
		evaluating: true, // from the start, see begin
		req:        req, minBytes: int(body.MinBytes), maxBytes: min(max(int(body.MaxBytes), 0), fetchMaxBytes),
		readCommitted: body.IsolationLevel == readCommitted,
		arrived:       now, deadline: now.Add(time.Duration(body.MaxWaitMillis) * time.Millisecond),
	}
	if follower < 0 {
		h.awaitFetchLeaders(req, body)
	} else {
		op.window = fetchstream.Window(&body.UnknownTags)
		op.relay.inRounds = h.relays(body, op.window)
	}
	if limit, ok := lookupQuota(h.quotas, req, quota.Fetch); ok && follower < 0 {
		op.maxBytes = limit.CapBytes(op.maxBytes)
	}
	// As in Kafka, the fetch does not wait for more than the response can hold.
	op.minBytes = min(op.minBytes, op.maxBytes)
	if !replication.FullFetch(body.SessionEpoch) {
		h.sessions.resume(op, body)
		return
	}
	if body.SessionID != replication.NoSession {
		h.sessions.end(req, body)
	}
	reader := newFetchReader(h, req, body)
	op.reader = reader
	op.full = true
	reader.op = op
	if partitions := countPartitions(body); partitions > 0 && body.SessionEpoch == replication.InitialSessionEpoch {
		h.sessions.add(reader, body, partitions)
	}
	op.begin()
	loop.Run(op)
}

func countPartitions(body *kmsg.FetchRequest) (n int) {
	for i := range body.Topics {
		n += len(body.Topics[i].Partitions)
	}
	return n
}

// begin applies the request to its reader, at most once. No partition of the reader is being evaluated.
func (op *fetchOp) begin() {
	if op.begun {
		return
	}
	op.begun = true
	r, body := op.reader, op.req.Body.(*kmsg.FetchRequest)
	now := r.handler.clock.Now()
	r.lastAsked.Store(int64(now))
	op.route = r.handler.routeOf(r, op.req, now)
	r.handler.metrics.fetch.Inc()
	r.mu.Lock()
	forgotten := r.update(body, op.route)
	r.parts.Begin()
	op.stopGone = context.AfterFunc(op.req.Context(), op.wake)
	size := r.parts.Len()
	if !op.full && size == 0 { // A session ends with its last partition.
		op.full = true
		r.closed = true
	}
	r.mu.Unlock()
	for _, p := range forgotten {
		p.Of.watch.Cancel()
	}
	if r.session {
		r.handler.sessions.used(r, body, size)
	}
	op.req.OnMemoryPressure(op.expire)
}

// expire ends the wait for records.
func (op *fetchOp) expire() {
	op.reader.mu.Lock()
	defer op.reader.mu.Unlock()
	op.expired = true
	op.wakeLocked(nil)
}

// wake has the fetch evaluated again in a new goroutine.
func (op *fetchOp) wake() {
	op.reader.mu.Lock()
	defer op.reader.mu.Unlock()
	op.wakeLocked(nil)
}

// wakeLocked schedules another evaluation on in, which may be nil. The reader's mutex is held.
func (op *fetchOp) wakeLocked(in *loop.Inline) {
	switch {
	case op.responded:
	case op.evaluating:
		op.again = true
		if op.stopConfirming != nil && op.interrupted() {
			op.stopConfirming()
		}
	default:
		op.evaluating = true
		in.Go(op)
	}
}

// Run evaluates the fetch once. It implements loop.Task.
func (op *fetchOp) Run(in *loop.Inline) {
	scratch := fetchScratches.Get().(*fetchScratch)
	op.fetchScratch = scratch
	round := op.joinRound()
	op.beginQueued()
	enough := op.evaluate(in)
	switch {
	case op.needsConfirmation():
		op.confirmAndRepeat()
	case !op.betweenRounds() && (enough || op.waitEnded()):
		if op.admit() && op.hasUnverifiedRecords() {
			go loop.Run(verifyingFetch{op, enough}) // takes over the scratch and the round
			return
		}
		op.finish(enough, in)
	default:
		op.release()
		op.watchPartitions()
		if !op.wait() {
			in.Go(op)
		}
	}
	round.Leave()
	scratch.recycle() // not op's: another goroutine may be running the fetch by now
}

// waitEnded reports whether the fetch must respond even with less than minBytes.
func (op *fetchOp) waitEnded() bool {
	if op.reader.handler.clock.Now() >= op.deadline || op.req.Context().Err() != nil {
		return true
	}
	op.reader.mu.Lock()
	defer op.reader.mu.Unlock()
	return op.interrupted()
}

// interrupted reports whether the request must stop waiting before its deadline. The reader's mutex is held.
func (op *fetchOp) interrupted() bool {
	return op.expired || op.overtaken || op.reader.closed || op.reader.windowExceeded()
}

// wait delays the fetch after an evaluation that found too little. It returns false if the fetch was woken meanwhile.
func (op *fetchOp) wait() bool {
	r := op.reader
	r.mu.Lock()
	defer r.mu.Unlock()
	r.parts.Return(op.round, op.verdict)
	op.fetchScratch, op.stalledChecks = nil, 0
	op.awaitRound()
	if op.again {
		op.again = false
		return false
	}
	op.evaluating = false
	if op.timer == nil {
		op.timer = time.AfterFunc(r.handler.clock.Until(op.deadline), op.wake)
	}
	return true
}

// sessionError returns the error code of the whole response. The reader's mutex is held.
func (op *fetchOp) sessionError() int16 {
	switch {
	case op.overtaken:
		return kerr.InvalidFetchSessionEpoch.Code
	case op.reader.closed && !op.full:
		return kerr.FetchSessionIDNotFound.Code
	}
	return 0
}

// admit applies a consumer's quota, and reports whether the response can have records. It precedes finish.
func (op *fetchOp) admit() bool {
	op.reader.mu.Lock()
	defer op.reader.mu.Unlock()
	if op.sessionError() != 0 {
		return false
	}
	if op.reader.consumer {
		op.throttleMillis = op.throttleFetch()
	}
	return !op.withheld
}

// finish responds, and starts the reader's next request if that has arrived.
func (op *fetchOp) finish(enough bool, in *loop.Inline) {
	op.stopGone()
	if op.timer != nil {
		op.timer.Stop()
	}
	r := op.reader
	r.mu.Lock()
	op.responded = true
	resp := wire.FetchResult{ThrottleMillis: max(op.req.ThrottleMillis, op.throttleMillis), ErrorCode: op.sessionError()}
	if resp.ErrorCode == 0 && !r.closed {
		resp.SessionID = r.id
	}
	// Clients accept an empty response to a full fetch only without a session, and then repeat the full fetch.
	abandoned := op.withheld && op.full && r.session
	if abandoned {
		r.closed = true
		resp.SessionID = replication.NoSession
	}
	bytes := 0
	if resp.ErrorCode == 0 && !op.withheld {
		for i, p := range op.round {
			l := &op.results[i]
			if op.full || p.MustSend(l.result, l.bytes > 0) {
				p.MarkSent(l.result)
				l.placeIn(&p.Of.stream)
				op.listed = append(op.listed, l)
				bytes += l.bytes
				if r.consumer && l.bytes > 0 {
					p.Of.watch.CountTraffic(r.handler.zones.flowTo(l.request.Rack), int64(l.bytes))
				}
			}
		}
	}
	r.parts.Return(op.round, op.verdict)
	ended := r.closed || !r.session
	mayBlock := r.session || r.leaseTimer != nil
	next, unserved := r.advanceQueue(ended)
	r.mu.Unlock()
	if abandoned {
		r.handler.sessions.abandon(r)
	}
	if ended && mayBlock {
		go r.cancelWatches()
	} else if ended {
		r.cancelWatches()
	}
	r.handler.metrics.fetched(r.consumer, bytes, !enough && resp.ErrorCode == 0 && op.req.Context().Err() == nil)
	if r.consumer {
		op.countUsage(resp.ErrorCode)
		op.recordRedirects()
		if bytes == 0 && !op.withheld {
			op.disconnectIfDeposed()
		}
	} else {
		r.handler.metrics.copied(r.handler.replicas.Image(), r.replica, op.listed)
	}

	if resp.ErrorCode != 0 || op.withheld {
		op.release()
	} else {
		// The time until a relayed acknowledgement is the store's, not that of the follower's disk.
		if !r.consumer && r.byID && !op.relay.inRounds && op.req.Context().Err() == nil {
			for _, l := range op.listed {
				if l.bytes > 0 {
					r.handler.followers.FollowerServed(r.replica, op.arrived, l.id, l.result.From, l.result.From > l.request.Offset)
				}
			}
		}
		if op.window > 0 && !ended {
			fetchstream.SetHeld(&resp.UnknownTags, time.Since(op.req.Received))
		}
		if op.pipelined() && op.leavesRecords() {
			fetchstream.SetBacklog(&resp.UnknownTags)
		}
		op.listPartitions(&resp)
	}
	if !op.relay.inRounds || !op.passToRound(resp, bytes) {
		if !r.consumer {
			r.handler.zones.countReplicated(r.replica, op.listed, bytes, false)
		}
		op.req.HoldResponse()
		op.req.ReplyRaw(wire.EncodeFetch(op.req.Version, &resp))
		op.req.Flush()
	}
	for _, later := range unserved {
		later.reject(kerr.FetchSessionIDNotFound)
	}
	if next != nil {
		next.begin()
		in.Go(next)
	}
}

// reject responds to a request that was never evaluated.
func (op *fetchOp) reject(code *kerr.Error) {
	if op.begun {
		op.stopGone()
	}
	resp := wire.FetchResult{ThrottleMillis: op.req.ThrottleMillis, ErrorCode: code.Code}
	op.req.CountTopic(activity.TopicUse{Failed: true})
	op.req.ReplyRaw(wire.EncodeFetch(op.req.Version, &resp))
}

// noAbortedTransactions is encoded as an empty list, where nil is encoded as null.
var noAbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}

// listPartitions completes the response. Consecutive partitions of a topic share its entry.
func (op *fetchOp) listPartitions(resp *wire.FetchResult) {
	h := op.reader.handler
	image := h.replicas.Image()
	hinted := map[ident.NodeID]bool{}
	var last replication.FetchKey
	op.partitions = slices.Grow(op.partitions, len(op.listed))[:len(op.listed)]
	partitions := op.partitions[:0]
	for _, l := range op.listed {
		a := &l.response
		switch a.ErrorCode {
		case kerr.NotLeaderForPartition.Code, kerr.FencedLeaderEpoch.Code:
			if leader, epoch, ok := leaderOf(image, l.id); ok && op.req.Version >= 12 && !l.unconfirmed {
				a.CurrentLeader.LeaderID = int32(leader)
				a.CurrentLeader.LeaderEpoch = int32(epoch)
				hinted[leader] = op.reader.consumer
			}
		case kerr.OffsetOutOfRange.Code:
			if op.reader.consumer { // only followers use the log's bounds
				a.DivergingEpoch.Default()
				a.LogStartOffset = -1
			}
		case kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicID.Code, kerr.TopicAuthorizationFailed.Code:
			a.AbortedTransactions = noAbortedTransactions
		case 0:
			if op.readCommitted && a.AbortedTransactions == nil {
				a.AbortedTransactions = noAbortedTransactions
			}
		}
		if n := len(resp.Topics); n == 0 || l.key.Topic != last.Topic || l.key.Name != last.Name {
			resp.Topics = append(resp.Topics, wire.FetchTopic{Topic: l.key.Name, TopicID: l.key.Topic})
			partitions = partitions[len(partitions):]
		}
		last = l.key
		partitions = append(partitions, *a)
		resp.Topics[len(resp.Topics)-1].Partitions = partitions
	}
	if op.req.Version >= 16 {
		for _, e := range leaderEndpoints(image, op.req, hinted) {
			broker := kmsg.NewFetchResponseBroker()
			broker.NodeID, broker.Host, broker.Port, broker.Rack = int32(e.id), e.host, e.port, e.rack
			resp.Brokers = append(resp.Brokers, broker)
		}
	}
}

// fetchKey identifies a requested partition within a session.
func fetchKey(byID bool, name string, id [16]byte, index int32) replication.FetchKey {
	if byID {
		return replication.FetchKey{Topic: id, Index: index}
	}
	return replication.FetchKey{Name: name, Index: index}
}
