package replicas

import (
	"sync"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/fetcher"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/node/replicas/throttle"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Replica is one partition replica on this broker. It is safe for concurrent use. Waiters are notified after the mutex
// is released, because completing a request can call into other replicas (KAFKA-8334). Updates of which only the latest
// counts (the deadline, the leader to fetch from, the proposed ISR) are passed on under the mutex to keep their order;
// their receivers never call back.
type Replica struct {
	id       ident.TopicPartition
	topic    string
	dir      string
	env      *host.Env
	services *services
	// hasOldSegments lets sealedFlushLoop skip most idle replicas without their mutexes.
	hasOldSegments atomic.Bool
	traffic        trafficCounters
	lease          fetcher.Lease
	corruption     corruptionReport

	mu        sync.Mutex
	partition *exec.Partition
	logEnd    *logdir.LogEnd
	output    exec.Output
	closed    bool
	nextToken replication.Token
	seen      isrSeen
	throttled throttle.Listed
	relayed   bool // as an in-sync follower
	quota     sizeQuota
	produces  map[replication.Token]produceWaiter
	deletes   map[replication.Token]func(replication.Deletion)
	fetches   map[replication.Token]Watcher
	// leadershipWait delays the produces that arrive just before this replica leads.
	leadershipWait leadershipWait
	// notifiedHighWatermark and notifiedLogStart are the last values that delayed fetches were notified of.
	notifiedHighWatermark, notifiedLogStart ident.Offset
	// uploaded and lostBelow are the state of the bucket that the readers and maintenance were last notified of.
	uploaded, lostBelow ident.Offset
}

// services are the parts that a Replica calls. All replicas share one value, which does not change after Open. Only a
// Replica's own methods use it, so a worker cannot reach another one through a replica.
type services struct {
	// drain queues work for these, with the replica locked.
	timers         *timers
	fetchers       *fetcher.Fetchers
	alterPartition *alterPartitionManager
	assigner       *assigner
	scrubber       *scrubber
	repairer       *repairer
	flusher        *flusher
	maintenance    *maintenance
	checkpointer   *checkpointer

	// Reads and writes use these.
	slowLeader    *slowLeader
	throttles     *throttle.Set
	topics        *topicSettings
	tiers         *tiers
	remoteRecords *remoteRecords
	metrics       *Metrics
}

func newReplica(env *host.Env, s *services, topic, dir string, p *exec.Partition, end *logdir.LogEnd) *Replica {
	return &Replica{
		id: p.ID(), topic: topic, dir: dir, env: env, services: s, partition: p, logEnd: end,
		seen:     isrSeen{partitionEpoch: -1, leaderEpoch: -1},
		produces: map[replication.Token]produceWaiter{},
		deletes:  map[replication.Token]func(replication.Deletion){},
		fetches:  map[replication.Token]Watcher{},
	}
}

// ID identifies the replica's partition.
func (r *Replica) ID() ident.TopicPartition { return r.id }

// Topic returns the name of the replica's topic.
func (r *Replica) Topic() string { return r.topic }

// deferredEffects are the results of a call that are acted on after the mutex is released.
type deferredEffects struct {
	completed  []completedProduce
	deleted    []completedDelete
	woken      []Watcher
	updated    []Watcher // sessions whose next response must carry a new high watermark or log start
	facts      []replication.Fact
	corruption corruptionUpdate
	rejected   error
	failed     error
}

type completedProduce struct {
	waiter produceWaiter
	result exec.Produced
}

var deferredEffectsPool = sync.Pool{New: func() any { return new(deferredEffects) }}

// forget returns the value to its pool.
func (a *deferredEffects) forget() {
	clear(a.completed)
	clear(a.deleted)
	clear(a.woken)
	clear(a.updated)
	clear(a.facts)
	*a = deferredEffects{
		completed: a.completed[:0], deleted: a.deleted[:0], woken: a.woken[:0],
		updated: a.updated[:0], facts: a.facts[:0],
	}
	deferredEffectsPool.Put(a)
}

// do calls f under the mutex, and then acts on its effects. It returns false, without calling f, if the replica is
// closed.
func (r *Replica) do(f func(now ident.Instant, p *exec.Partition)) bool { return r.doInline(nil, f) }

// doInline is do for a caller that runs the tasks of the requests that f completes or wakes.
func (r *Replica) doInline(in *loop.Inline, f func(now ident.Instant, p *exec.Partition)) bool {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return false
	}
	now := r.env.Clock.Now()
	f(now, r.partition)
	after := r.drain(now)
	r.mu.Unlock()
	r.act(after, in)
	return true
}

// doEvenIfClosed is do for work that must be completed even if the replica was closed in the meantime.
func (r *Replica) doEvenIfClosed(f func(now ident.Instant, p *exec.Partition)) {
	r.mu.Lock()
	now := r.env.Clock.Now()
	f(now, r.partition)
	after := r.drain(now)
	r.mu.Unlock()
	r.act(after, nil)
}

// drain collects the executor's output, and passes on the updates whose order matters. The mutex is held.
func (r *Replica) drain(now ident.Instant) *deferredEffects {
	r.partition.Drain(now, &r.output)
	// This precedes any acknowledgement of the records. A failure takes the data directory offline.
	_ = r.logEnd.Set(r.partition.Log().EndOffset())
	out := &r.output
	after := deferredEffectsPool.Get().(*deferredEffects)
	after.rejected, after.failed = out.Refused, out.Failed
	r.measure(now, out.Facts)
	deadline := ident.Never
	if !r.closed {
		deadline = coarse(now, r.partition.NextDeadline())
	}
	r.hasOldSegments.Store(r.partition.Log().HasOldSegments())
	r.services.timers.set(r, deadline)
	if out.Fetcher {
		r.services.fetchers.Follow(followerReplica{r}, r.route())
	}
	if out.Proposal != nil && !r.closed {
		r.services.alterPartition.propose(r, *out.Proposal)
	}
	if out.Directory {
		r.services.assigner.want(r)
	}
	if out.Scrub {
		r.services.scrubber.want(r)
	}
	if len(out.Damage) > 0 {
		r.services.repairer.want(r)
	}
	after.corruption = corruptionUpdate{ranges: out.Damage, discarded: out.Discarded, repaired: out.Repaired}
	if out.SharedFlush {
		r.services.flusher.shared.Add(r)
	} else if out.Flush {
		r.services.flusher.direct.Add(r)
	}
	uploaded, lostBelow := r.partition.Core().Uploaded(), r.partition.Core().UploadsLostBelow()
	if out.Chores || (out.Evict || uploaded > r.uploaded) && !r.closed {
		r.services.maintenance.queue.Add(r)
	}
	for _, c := range out.Completed {
		if waiter, ok := r.produces[c.Token]; ok {
			delete(r.produces, c.Token)
			after.completed = append(after.completed, completedProduce{waiter, c})
		}
	}
	for _, d := range out.Deleted {
		if waiter, ok := r.deletes[d.Token]; ok {
			delete(r.deletes, d.Token)
			after.deleted = append(after.deleted, completedDelete{waiter, d})
		}
	}
	if out.LogStart && !r.closed {
		r.services.checkpointer.logStartMoved(r)
	}
	for _, token := range out.Wake {
		if w, ok := r.fetches[token]; ok {
			delete(r.fetches, token)
			after.woken = append(after.woken, w)
		}
	}
	hw, start := r.partition.HighWatermark(), r.partition.StartOffset()
	offsetsMoved := hw != r.notifiedHighWatermark || start != r.notifiedLogStart
	if offsetsMoved || uploaded != r.uploaded || lostBelow != r.lostBelow {
		r.notifiedHighWatermark, r.notifiedLogStart = hw, start
		r.uploaded, r.lostBelow = uploaded, lostBelow
		for _, w := range r.fetches {
			if w.Session() != nil {
				after.updated = append(after.updated, w)
			}
		}
	}
	after.facts = append(after.facts, out.Facts...)
	return after
}

// act runs without the mutex, once for each drain. in may be nil.
func (r *Replica) act(after *deferredEffects, in *loop.Inline) {
	defer after.forget()
	for _, f := range after.facts {
		r.reportFact(f)
	}
	r.reportCorruption(after.corruption)
	if after.rejected != nil {
		r.env.Logger.Error("received corrupt records from the leader",
			"topic", r.topic, "index", r.id.Index, "error", after.rejected)
	}
	if after.failed != nil {
		r.env.TakeOffline(after.failed)
	}
	for _, c := range after.completed {
		c.waiter.Appended(c.waiter.slot, c.result, in)
	}
	for _, d := range after.deleted {
		d.done(d.result)
	}
	for _, w := range after.updated {
		w.Changed(false, in)
	}
	for _, w := range after.woken {
		w.Changed(true, in)
	}
}

// token returns a new identifier for a waiting request. The mutex is held.
func (r *Replica) token() replication.Token {
	r.nextToken++
	return r.nextToken
}

// tick is called by the timers.
func (r *Replica) tick() {
	r.do(func(now ident.Instant, p *exec.Partition) { p.Tick(now) })
}

// close closes the replica cleanly, and completes the requests that wait on it.
func (r *Replica) close() (err error) {
	r.end(func(now ident.Instant, p *exec.Partition) { err = p.Close(now) })
	return err
}

// discard closes a replica whose directory is to be deleted. If rest is not nil, the directory is free only once rest
// has returned. It waits for the disk, and needs no lock.
func (r *Replica) discard() (rest func()) {
	r.end(func(now ident.Instant, p *exec.Partition) {
		abandoning := p.BeginDiscard(now)
		if abandoning.Over() {
			p.Discard()
			return
		}
		rest = func() {
			abandoning.Wait()
			r.mu.Lock()
			defer r.mu.Unlock()
			p.Discard()
		}
	})
	return rest
}

func (r *Replica) end(how func(now ident.Instant, p *exec.Partition)) {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return
	}
	r.closed = true
	r.leadershipWait.release()
	now := r.env.Clock.Now()
	how(now, r.partition)
	after := r.drain(now)
	_ = r.logEnd.Release() // as in drain
	r.services.fetchers.Follow(followerReplica{r}, r.route())
	r.mu.Unlock()
	r.act(after, nil)
}

// failDir notifies the replica that its directory is offline.
func (r *Replica) failDir(err error) {
	r.do(func(now ident.Instant, p *exec.Partition) { p.FailDir(now, err) })
}
