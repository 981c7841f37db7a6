package replicas

import (
	"context"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/flushjournal"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// flushWorkers limits the concurrent flushes. Each occupies a thread while the disk works, and a disk gains little from
// more.
const flushWorkers = 16

// One worker completes its shared flushes while the other waits for the journal. The batch limits how long the last one
// waits.
const sharedFlushWorkers, sharedFlushBatch = 2, 256

// flusher syncs the logs, and owns the flush journal. A log has one flush at a time, which all its waiters share (group
// commit). At shutdown, call stop before closing the logs, and close the journal after them.
type flusher struct {
	env        *host.Env
	hosted     *hostedReplicas
	slowLeader *slowLeader
	metrics    *flushMetrics

	// shared takes the flushes of flush: Always. Those that cannot use the journal, and all others, go to direct.
	shared, direct *loop.Queue[*Replica]
	journal        *flushjournal.Journal
	journalFull    chan struct{}
}

// openFlusher replays the journal, so it must precede the opening of logs.
func openFlusher(env *host.Env, hosted *hostedReplicas, slow *slowLeader, metrics *flushMetrics) *flusher {
	f := &flusher{env: env, hosted: hosted, slowLeader: slow, metrics: metrics}
	f.direct = loop.NewQueue(flushWorkers, func(r *Replica) { f.flush(r, (*exec.Flusher).Begin) })
	f.shared = loop.NewBatchedQueue(sharedFlushWorkers, sharedFlushBatch, f.flushShared)
	f.openJournal()
	return f
}

// stop waits for the flushes in progress.
func (f *flusher) stop() {
	f.shared.Stop()
	f.direct.Stop()
}

// flushKind begins a flush with the replica locked, and returns false if none is needed.
type flushKind func(*exec.Flusher, ident.Instant) (*log.PendingFlush, bool)

// replicaFlush is a flush that has begun.
type replicaFlush struct {
	replica *Replica
	pending *log.PendingFlush
	work    replication.DiskTicket
	began   time.Time
}

// flush flushes a replica's log. The sync runs outside the replica's mutex.
func (f *flusher) flush(r *Replica, begin flushKind) {
	if flush, ok := f.beginFlush(r, begin); ok {
		f.finish(flush)
	}
}

// flushShared begins all flushes before it waits for the first, so that one sync of the journal covers them. A replica
// whose mutex is taken gets its own goroutine, because a roll or a truncation can hold that for several syncs.
func (f *flusher) flushShared(batch []*Replica) {
	flushes, begin := make([]replicaFlush, 0, len(batch)), f.beginSharedFlush
	for _, r := range batch {
		if r.busy() {
			f.shared.Go(func() { f.flush(r, begin) })
		} else if flush, ok := f.beginFlush(r, begin); ok {
			flushes = append(flushes, flush)
		}
	}
	for _, flush := range flushes {
		if flush.replica.busy() {
			f.shared.Go(func() { f.finish(flush) })
		} else {
			f.finish(flush)
		}
	}
}

func (f *flusher) beginSharedFlush(l *exec.Flusher, now ident.Instant) (*log.PendingFlush, bool) {
	flush, ok := l.BeginShared(now, f.journal)
	if ok {
		f.metrics.shared.Inc()
	}
	return flush, ok
}

// busy is a hint that taking the mutex would block.
func (r *Replica) busy() bool {
	if !r.mu.TryLock() {
		return true
	}
	r.mu.Unlock()
	return false
}

func (f *flusher) beginFlush(r *Replica, begin flushKind) (flush replicaFlush, ok bool) {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return flush, false
	}
	now := r.env.Clock.Now()
	flush.pending, ok = begin(r.partition.Flusher(), now)
	role, waited := r.partition.Core().Role(), r.partition.Core().FlushAlways()
	after := r.drain(now)
	r.mu.Unlock()
	r.act(after, nil)
	if ok && waited {
		flush.work = f.slowLeader.begin(replication.FlushWork, role)
	}
	flush.replica = r
	flush.began = time.Now()
	return flush, ok
}

func (f *flusher) finish(flush replicaFlush) {
	err := flush.pending.Sync()
	f.slowLeader.end(flush.work, err == nil)
	f.metrics.flushed(flush.pending, time.Since(flush.began))
	// The flush holds files, which must be released even if the replica was closed meanwhile.
	flush.replica.doEvenIfClosed(func(now ident.Instant, p *exec.Partition) { p.Flusher().End(now, flush.pending, err) })
}

// flushSealed flushes a log if it has sealed a segment since its last flush.
func (f *flusher) flushSealed(r *Replica) { f.flush(r, (*exec.Flusher).BeginSealed) }

// sealedFlushLoop flushes the logs that have unflushed sealed segments, so that the recovery points advance. This also
// retries maintenance that waited for a reader of a dropped segment. It is a separate loop so that no checkpoint waits
// for the disk to write gigabytes.
func (f *flusher) sealedFlushLoop(ctx context.Context) {
	loop.Every(ctx, f.env.Config.Timing.CheckpointInterval, func() {
		f.hosted.each(func(r *Replica) {
			if r.hasOldSegments.Load() && ctx.Err() == nil {
				f.flushSealed(r)
			}
		})
	})
}
