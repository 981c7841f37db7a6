package replicas

import (
	"math"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// flushWorkers bounds the flushes that are under way at once. Each occupies a thread while the disk works, and a disk
// gains little from more.
const flushWorkers = 16

// One worker completes its shared flushes while the other waits for the journal. The batch limits how long the last one waits.
const sharedFlushWorkers, sharedFlushBatch = 2, 256

// replicaFlush is a flush that has begun.
type replicaFlush struct {
	replica *Replica
	pending *log.PendingFlush
	work    replication.DiskTicket
	began   time.Time
}

// flush does what begin, of the executor, notes. The disk works without the mutex.
func (r *Replica) flush(begin func(*exec.Partition, ident.Instant) (*log.PendingFlush, bool)) {
	if f, ok := r.beginFlush(begin); ok {
		f.finish()
	}
}

// flushShared begins all flushes before it waits for the first, so that one sync of the journal covers them. A replica whose mutex is
// taken gets its own goroutine, because a roll or a truncation can hold that for several syncs.
func (m *Manager) flushShared(batch []*Replica) {
	flushes, begin := make([]replicaFlush, 0, len(batch)), m.beginSharedFlush
	for _, r := range batch {
		if r.busy() {
			m.sharedFlusher.running.Go(func() { r.flush(begin) })
		} else if f, ok := r.beginFlush(begin); ok {
			flushes = append(flushes, f)
		}
	}
	for _, f := range flushes {
		if f.replica.busy() {
			m.sharedFlusher.running.Go(f.finish)
		} else {
			f.finish()
		}
	}
}

func (m *Manager) beginSharedFlush(p *exec.Partition, now ident.Instant) (*log.PendingFlush, bool) {
	f, ok := p.BeginSharedFlush(now, m.journal)
	if ok {
		m.metrics.logFlush.shared.Inc()
	}
	return f, ok
}

// busy is a hint that taking the mutex would block.
func (r *Replica) busy() bool {
	if !r.mu.TryLock() {
		return true
	}
	r.mu.Unlock()
	return false
}

func (r *Replica) beginFlush(begin func(*exec.Partition, ident.Instant) (*log.PendingFlush, bool)) (f replicaFlush, ok bool) {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return f, false
	}
	now := r.manager.clock.Now()
	f.pending, ok = begin(r.partition, now)
	role, waited := r.partition.Core().Role(), r.partition.Core().FlushAlways()
	after := r.drain(now)
	r.mu.Unlock()
	r.act(after, nil)
	if ok && waited {
		f.work = r.manager.slowLeader.begin(replication.FlushWork, role)
	}
	f.replica, f.began = r, time.Now()
	return f, ok
}

func (f replicaFlush) finish() {
	m, err := f.replica.manager, f.pending.Sync()
	m.slowLeader.end(f.work, err == nil)
	m.metrics.flushed(f.pending, time.Since(f.began))
	// The flush holds files, which must be released even if the replica was closed meanwhile.
	f.replica.doEvenIfClosed(func(now ident.Instant, p *exec.Partition) { p.EndFlush(now, f.pending, err) })
}

// flushSealed makes durable what was written when a segment was sealed since the last time.
func (r *Replica) flushSealed() { r.flush((*exec.Partition).BeginSealedFlush) }

// flushPolicy is what a topic's flush.messages and flush.ms ask for.
func flushPolicy(v topicconfig.Values) exec.FlushPolicy {
	policy := exec.FlushPolicy{Always: v.FlushMessages == 1}
	if v.FlushMessages > 1 && v.FlushMessages != math.MaxInt64 {
		policy.Records = v.FlushMessages
	}
	if v.FlushMs <= math.MaxInt64/int64(time.Millisecond) { // 292 years
		policy.After = max(1, time.Duration(v.FlushMs)*time.Millisecond) // 0 ms: as soon as the disk is free
	}
	return policy
}
