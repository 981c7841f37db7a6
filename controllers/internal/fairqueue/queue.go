package fairqueue

import (
	"container/list"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/controller"
)

// Rank orders the requests of one ReplicaSet. Requests of equal rank are served in the order of their arrival.
type Rank int

const (
	// Critical is for an outage that the status does not show yet.
	Critical Rank = iota
	// Changed is for an object that is known to need a write.
	Changed
	// Recheck is for an object that is probably up to date.
	Recheck
	ranks
)

const (
	// busyReplicaSets is how many ReplicaSets can use their whole share of workers simultaneously. Beyond that, they take turns.
	busyReplicaSets = 4
	// reservedWorkers serve only ReplicaSets that have no other worker, so at least that many must be blocked to delay another.
	reservedWorkers = 32
)

// Queue schedules the requests of one controller. client-go's work queue wraps it and provides deduplication, delays,
// retries and metrics. It is safe for concurrent use.
type Queue[T comparable] struct {
	share    int
	classify func(T) (types.NamespacedName, Rank)
	waits    []func(types.NamespacedName)

	mu      sync.Mutex
	sets    map[types.NamespacedName]*replicaSet
	turns   []*replicaSet // the one that was served longest ago is first
	waiting map[T]position
	active  map[T]*replicaSet
	shared  int // how many of the shared workers are busy
}

type replicaSet struct {
	name    types.NamespacedName
	waiting [ranks]list.List
	active  int
}

type position struct {
	set     *replicaSet
	rank    Rank
	element *list.Element
}

// New returns a queue that gives a ReplicaSet at most share workers. classify returns the ReplicaSet and the rank of a
// request. It runs under the work queue's lock whenever the request is added, so it may only read from memory. A worker
// calls waits with the ReplicaSet before it starts a reconciliation; they may block.
func New[T comparable](share int, classify func(T) (types.NamespacedName, Rank), waits ...func(types.NamespacedName)) *Queue[T] {
	return &Queue[T]{
		share: share, classify: classify, waits: waits,
		sets: map[types.NamespacedName]*replicaSet{}, waiting: map[T]position{}, active: map[T]*replicaSet{},
	}
}

// Options returns the options of the controller that uses q.
func (q *Queue[T]) Options() controller.TypedOptions[T] {
	return controller.TypedOptions[T]{MaxConcurrentReconciles: reservedWorkers + q.sharedWorkers(), ReconciliationTimeout: time.Minute, NewQueue: q.workQueue}
}

// sharedWorkers is the number of workers for requests whose ReplicaSet already has one.
func (q *Queue[T]) sharedWorkers() int { return busyReplicaSets * (q.share - 1) }

func (q *Queue[T]) workQueue(name string, limiter workqueue.TypedRateLimiter[T]) workqueue.TypedRateLimitingInterface[T] {
	plain := workers[T]{workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[T]{Name: name, Queue: q}), q}
	delaying := workqueue.NewTypedDelayingQueueWithConfig(workqueue.TypedDelayingQueueConfig[T]{Name: name, Queue: plain})
	return workqueue.NewTypedRateLimitingQueueWithConfig(limiter, workqueue.TypedRateLimitingQueueConfig[T]{DelayingQueue: delaying})
}

// workers is the work queue as the controller's workers use it.
type workers[T comparable] struct {
	workqueue.TypedInterface[T]
	queue *Queue[T]
}

func (w workers[T]) Get() (request T, shutdown bool) {
	if request, shutdown = w.TypedInterface.Get(); !shutdown {
		set := w.queue.replicaSetOf(request)
		for _, wait := range w.queue.waits {
			wait(set)
		}
	}
	return request, shutdown
}

// Done wakes no idle worker: it lets at most one more request start, and its caller calls Get next.
func (w workers[T]) Done(request T) {
	w.queue.release(request)
	w.TypedInterface.Done(request)
}

// Push implements loop.Queue.
func (q *Queue[T]) Push(request T) {
	name, rank := q.classify(request)
	q.mu.Lock()
	defer q.mu.Unlock()
	set := q.sets[name]
	if set == nil {
		set = &replicaSet{name: name}
		q.sets[name], q.turns = set, append(q.turns, set)
	}
	q.waiting[request] = position{set, rank, set.waiting[rank].PushBack(request)}
}

// Touch implements loop.Queue. It promotes a waiting request whose rank has risen.
func (q *Queue[T]) Touch(request T) {
	_, rank := q.classify(request)
	q.mu.Lock()
	defer q.mu.Unlock()
	if at := q.waiting[request]; rank < at.rank {
		at.set.waiting[at.rank].Remove(at.element)
		q.waiting[request] = position{at.set, rank, at.set.waiting[rank].PushBack(request)}
	}
}

// Len implements loop.Queue. It is positive only if a request may start now, so workers wait rather than exceed a share.
func (q *Queue[T]) Len() (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, set := range q.turns {
		n += q.startable(set)
	}
	return n
}

// Pop implements loop.Queue. Len must be positive.
func (q *Queue[T]) Pop() T {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.IndexFunc(q.turns, func(set *replicaSet) bool { return q.startable(set) > 0 })
	set := q.turns[i]
	q.turns = append(slices.Delete(q.turns, i, i+1), set)
	rank := Critical
	for set.waiting[rank].Len() == 0 {
		rank++
	}
	request := set.waiting[rank].Remove(set.waiting[rank].Front()).(T)
	delete(q.waiting, request)
	q.active[request] = set
	if set.active++; set.active > 1 {
		q.shared++
	}
	return request
}

// Waiting reports whether a request is waiting with this rank or a more urgent one, so that adding it would change nothing.
func (q *Queue[T]) Waiting(request T, rank Rank) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	at, found := q.waiting[request]
	return found && at.rank <= rank
}

// Backlog returns the number of a ReplicaSet's waiting requests that are known to need a write.
func (q *Queue[T]) Backlog(name types.NamespacedName) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	if set := q.sets[name]; set != nil {
		return set.backlog()
	}
	return 0
}

// replicaSetOf returns the ReplicaSet of a request that a worker has taken.
func (q *Queue[T]) replicaSetOf(request T) types.NamespacedName {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.active[request].name
}

func (q *Queue[T]) release(request T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	set := q.active[request]
	delete(q.active, request)
	if set.active--; set.active > 0 {
		q.shared--
	} else if q.startable(set) == 0 {
		delete(q.sets, set.name)
		q.turns = slices.DeleteFunc(q.turns, func(other *replicaSet) bool { return other == set })
	}
}

func (q *Queue[T]) startable(set *replicaSet) int {
	free := q.sharedWorkers() - q.shared
	if set.active == 0 {
		free++
	}
	return min(free, q.share-set.active, set.backlog()+set.waiting[Recheck].Len())
}

func (s *replicaSet) backlog() int { return s.waiting[Critical].Len() + s.waiting[Changed].Len() }
