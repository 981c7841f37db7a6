package replicas

import (
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/node/internal/metric"
)

// replicaQueue has something done for replicas that want it, by a few workers, in the order in which they asked; for
// each replica by one worker at a time, if it asks again only once it is done. A worker lives while there is work.
type replicaQueue struct {
	limit int
	batch int // replicas per call of do
	do    func([]*Replica)

	mu      sync.Mutex
	queue   []*Replica
	queued  map[*Replica]bool
	workers int
	stopped bool
	running sync.WaitGroup
}

func newReplicaQueue(workers int, do func(*Replica)) *replicaQueue {
	return newBatchQueue(workers, 1, func(batch []*Replica) { do(batch[0]) })
}

func newBatchQueue(workers, batch int, do func([]*Replica)) *replicaQueue {
	return &replicaQueue{limit: workers, batch: batch, do: do, queued: map[*Replica]bool{}}
}

// want has it done for the replica soon. The replica's mutex may be held.
func (q *replicaQueue) want(r *Replica) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.stopped || q.queued[r] {
		return
	}
	q.queued[r] = true
	q.queue = append(q.queue, r)
	if q.workers < q.limit {
		q.workers++
		q.running.Go(q.work)
	}
}

func (q *replicaQueue) work() {
	for batch := q.next(); batch != nil; batch = q.next() {
		q.do(batch)
	}
}

// next takes the replicas that have waited longest; nil ends the worker.
func (q *replicaQueue) next() []*Replica {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queue) == 0 || q.stopped {
		q.workers--
		return nil
	}
	n := min(len(q.queue), q.batch)
	batch := slices.Clone(q.queue[:n])
	clear(q.queue[:n])
	q.queue = q.queue[n:]
	for _, r := range batch {
		delete(q.queued, r) // before it begins: what comes up from then on asks anew
	}
	return batch
}

// stop lets what is under way end and begins nothing more.
func (q *replicaQueue) stop() {
	q.mu.Lock()
	q.stopped = true
	q.mu.Unlock()
	q.running.Wait()
}

// choreWorkers bounds the logs whose chores run at once: they must not take the disk from those who wait for it.
const choreWorkers = 2

// runChores does what the log has left to be done (log.Chores); the disk works without the mutex.
func (r *Replica) runChores() {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return
	}
	chores := r.partition.BeginChores()
	r.mu.Unlock()
	if chores == nil {
		return
	}
	err := chores.Run()
	r.manager.metrics.chores.ran(err)
	r.mu.Lock()
	now := r.manager.clock.Now()
	r.partition.EndChores(now, chores, err) // also when it was closed meanwhile
	after := r.drain(now)
	r.mu.Unlock()
	r.act(after, nil)
}

// choreMetrics count the runs of chores.
type choreMetrics struct{ runs, failures prometheus.Counter }

func newChoreMetrics() choreMetrics {
	return choreMetrics{
		runs:     metric.NewCounter("log_chores_total", "Runs of background log maintenance: writing indexes, deleting dropped segments, preparing the next segment and starting writeback."),
		failures: metric.NewCounter("log_chore_failures_total", "Runs of background log maintenance that failed. A failure takes the data directory offline."),
	}
}

func (m choreMetrics) ran(err error) {
	m.runs.Inc()
	if err != nil {
		m.failures.Inc()
	}
}
