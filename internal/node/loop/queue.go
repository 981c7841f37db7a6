package loop

import (
	"slices"
	"sync"
)

// Queue passes items to a function in the order in which they were added. Its goroutines live only while there is work.
// An item that is added again while it is being processed may reach a second worker concurrently.
// A Queue is safe for concurrent use, but its exported fields must not change after the first Add.
type Queue[T comparable] struct {
	Workers int // the limit on concurrent calls of Do
	Do      func([]T)
	batch   int // the limit on items per call

	mu      sync.Mutex // never held during Do
	queue   []T
	queued  map[T]bool
	active  int
	stopped bool
	running sync.WaitGroup
}

// NewQueue returns a queue that processes one item per call.
func NewQueue[T comparable](workers int, do func(T)) *Queue[T] {
	return NewBatchedQueue(workers, 1, func(batch []T) { do(batch[0]) })
}

// NewBatchedQueue returns a queue that processes up to batch items per call.
func NewBatchedQueue[T comparable](workers, batch int, do func([]T)) *Queue[T] {
	return &Queue[T]{Workers: workers, Do: do, batch: batch, queued: map[T]bool{}}
}

// Add queues an item unless it is already queued. The caller may hold any lock.
func (q *Queue[T]) Add(item T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.stopped || q.queued[item] {
		return
	}
	q.queued[item] = true
	q.queue = append(q.queue, item)
	if q.active < q.Workers {
		q.active++
		q.running.Go(q.work)
	}
}

func (q *Queue[T]) work() {
	for batch := q.next(); batch != nil; batch = q.next() {
		q.Do(batch)
	}
}

// next takes the items that have waited longest; nil ends the worker.
func (q *Queue[T]) next() []T {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queue) == 0 || q.stopped {
		q.active--
		return nil
	}
	n := min(len(q.queue), q.batch)
	batch := slices.Clone(q.queue[:n])
	clear(q.queue[:n])
	q.queue = q.queue[n:]
	for _, item := range batch {
		delete(q.queued, item) // before Do, so that an Add during Do is not lost
	}
	return batch
}

// Stop waits for the calls in progress and drops the remaining items.
func (q *Queue[T]) Stop() {
	q.mu.Lock()
	q.stopped = true
	q.mu.Unlock()
	q.running.Wait()
}

// Wait waits until the queue is idle.
func (q *Queue[T]) Wait() { q.running.Wait() }

// Go lets Do continue some of its work in a goroutine that Stop and Wait wait for.
func (q *Queue[T]) Go(f func()) { q.running.Go(f) }
