package kafkaapi

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/relay"
	"github.com/highwater-io/highwater/pkg/replication"
)

// fetchReader is a consumer or follower with the partitions that it fetches, throughout a session or for one request.
//
// An idle partition watches its replica across the requests of a session, and is read again only after the replica has
// called partitionChanged. So the cost of a request depends on the partitions that have changed, not on their total.
type fetchReader struct {
	handler   *fetchHandler
	consumer  bool
	replica   ident.NodeID
	rack      string // of a consumer that has one
	principal wire.Principal
	byID      bool  // topics by id, not by name
	session   bool  // lasts longer than a request
	id        int32 // of the session
	cached    *replication.CachedSession[*fetchReader]
	memory    sessionMemory // guarded by the mutex of fetchSessions
	lastAsked atomic.Int64

	mu          sync.Mutex // taken after a replica's, never before
	parts       *replication.FetchSession[readerSlot]
	brokerEpoch int64
	aclChanges  uint64     // the broker's count when the last request began
	route       fetchRoute // of the last request that began
	op          *fetchOp   // in progress
	// queue has the later requests, oldest first: one that overtook op, or those of a pipelined follower.
	queue   []*fetchOp
	window  int  // that the latest request specified
	closed  bool // the session has ended
	backlog relay.Backlog
	// early, if set, is closed when the session epoch advances. See awaitPredecessor.
	early chan struct{}
	// leaseTimer is set once the consumer has read from a follower. See checkLeases.
	leaseTimer *time.Timer
}

type readerPart = replication.SessionPartition[readerSlot]

// readerSlot connects one partition of a reader to its replica.
type readerSlot struct {
	// watch and stream are used by the goroutine that evaluates the reader's request.
	watch  replicas.Watch
	stream fetchstream.Sender
	// reader and part are set before the first fetch and never change.
	reader *fetchReader
	part   *replication.SessionPartition[readerSlot]
	// follower is the replica if a consumer reads it as a follower. It is guarded by the reader's mutex.
	follower *replicas.Replica
}

// Changed implements replicas.Watcher.
func (s *readerSlot) Changed(wake bool, in *loop.Inline) { s.reader.partitionChanged(s.part, wake, in) }

// Session implements replicas.Watcher.
func (s *readerSlot) Session() replication.Reader {
	if !s.reader.session {
		return nil
	}
	return s.reader
}

func newFetchReader(h *fetchHandler, req *wire.Request, body *kmsg.FetchRequest) *fetchReader {
	id, epoch := wire.FetchReplica(body)
	return &fetchReader{
		handler: h, consumer: id < 0, replica: ident.NodeID(id), principal: req.Principal, byID: body.Version >= 13,
		rack: body.Rack, memory: h.newSessionMemory(req),
		brokerEpoch: epoch, parts: replication.NewFetchSession[readerSlot](countPartitions(body)),
	}
}

// LastRequest implements replication.Reader.
func (r *fetchReader) LastRequest() ident.Instant { return ident.Instant(r.lastAsked.Load()) }

// update applies a request's changes, and returns the partitions that it removes. The mutex is held.
func (r *fetchReader) update(body *kmsg.FetchRequest, route fetchRoute) (forgotten []*readerPart) {
	for i := range body.ForgottenTopics {
		t := &body.ForgottenTopics[i]
		for _, index := range t.Partitions {
			if p := r.parts.Forget(fetchKey(r.byID, t.Topic, t.TopicID, index)); p != nil {
				forgotten = append(forgotten, p)
			}
		}
	}
	if _, epoch := wire.FetchReplica(body); epoch != r.brokerEpoch {
		// The follower has re-registered, so the leader must record its offsets under the new broker epoch.
		r.brokerEpoch = epoch
		r.parts.All(func(p *readerPart) {
			p.Fetch.BrokerEpoch = epoch
			r.parts.MarkReady(p)
		})
	}
	if changes := r.handler.aclChanges.Load(); r.consumer && changes != r.aclChanges {
		// Idle partitions are not evaluated, so the consumer would not learn that it has lost access to them.
		r.aclChanges = changes
		r.parts.All(r.parts.MarkReady)
	}
	if route != r.route { // Idle partitions would miss a redirect.
		r.route = route
		r.parts.All(r.parts.MarkReady)
	}
	for i := range body.Topics {
		t := &body.Topics[i]
		for j := range t.Partitions {
			asked := &t.Partitions[j]
			p, _ := r.parts.Put(fetchKey(r.byID, t.Topic, t.TopicID, asked.Partition), replication.Fetch{
				Replica: r.replica, BrokerEpoch: r.brokerEpoch,
				LeaderEpoch: optionalEpoch(asked.CurrentLeaderEpoch), Offset: ident.Offset(asked.FetchOffset),
				LastFetchedEpoch: optionalEpoch(asked.LastFetchedEpoch), LogStart: ident.Offset(asked.LogStartOffset),
				Rack: r.rack, LogStartPending: fetchstream.LogStartPending(&asked.UnknownTags),
				CompactionBasis: fetchstream.CompactionBasis(&asked.UnknownTags),
			}, int(asked.PartitionMaxBytes))
			if !r.consumer {
				p.Of.stream.Requested(fetchstream.StreamOf(&asked.UnknownTags))
			}
		}
	}
	return forgotten
}

// reorderWait is how long a replica fetch waits for the one that was sent before it.
const reorderWait = 100 * time.Millisecond

// awaitPredecessor delays a follower's request that is one session epoch ahead. A follower sends on 2 connections, which a busy
// leader often reads in the wrong order, and a new session would make it read every partition. The mutex is held, except while waiting.
func (r *fetchReader) awaitPredecessor(epoch int32) {
	if r.consumer || r.early != nil || epoch != replication.NextSessionEpoch(r.parts.Epoch) {
		return
	}
	arrived := make(chan struct{})
	r.early = arrived
	r.mu.Unlock()
	defer r.mu.Lock()
	select {
	case <-arrived:
	case <-time.After(reorderWait):
	}
}

// advanceEpoch accepts a request of the session. The mutex is held.
func (r *fetchReader) advanceEpoch() {
	r.parts.Epoch = replication.NextSessionEpoch(r.parts.Epoch)
	if r.early != nil {
		close(r.early)
		r.early = nil
	}
}

// optionalEpoch treats every negative epoch of a Fetch request as absent, as Kafka does.
func optionalEpoch(epoch int32) ident.Epoch { return max(ident.Epoch(epoch), ident.UnknownEpoch) }

// partitionChanged is called by a watched replica. With wake, the delayed fetch is evaluated again. Otherwise only the
// high watermark or the log start has moved, which the next response reports.
func (r *fetchReader) partitionChanged(p *readerPart, wake bool, in *loop.Inline) {
	if r.consumer {
		in = nil // a consumer chooses how much its evaluation costs, so it must not delay replication
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.parts.MarkReady(p)
	if wake && r.op != nil && !r.op.relay.inRounds {
		r.op.wakeLocked(in)
	}
}

// close ends a session and cancels its watches.
func (r *fetchReader) close() {
	r.mu.Lock()
	r.closed = true
	busy := r.op != nil
	if busy {
		r.op.wakeLocked(nil) // finish does the rest
	}
	r.mu.Unlock()
	if !busy {
		go r.cancelWatches()
	}
}

// cancelWatches is called after the reader's last request has ended. It waits for each replica's write, so a session
// runs it in the background, where it delays neither the connection nor the session that replaces this one.
func (r *fetchReader) cancelWatches() {
	r.parts.All(func(p *readerPart) { p.Of.watch.Cancel() })
}
