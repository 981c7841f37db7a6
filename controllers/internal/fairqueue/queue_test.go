package fairqueue

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
)

// newQueue returns a queue of requests such as "a1", whose first letter is the ReplicaSet. The default rank is Changed.
func newQueue(t *testing.T, share int, rankOf map[string]Rank) (*Queue[string], workqueue.TypedRateLimitingInterface[string]) {
	q := New(share, func(request string) (types.NamespacedName, Rank) {
		rank, set := rankOf[request]
		if !set {
			rank = Changed
		}
		return types.NamespacedName{Name: request[:1]}, rank
	})
	work := q.Options().NewQueue("", workqueue.DefaultTypedControllerRateLimiter[string]())
	t.Cleanup(work.ShutDown)
	return q, work
}

func add(work workqueue.TypedInterface[string], requests string) {
	for request := range strings.FieldsSeq(requests) {
		work.Add(request)
	}
}

func drain(work workqueue.TypedInterface[string]) string {
	var order []string
	for work.Len() > 0 {
		request, _ := work.Get()
		order = append(order, request)
		work.Done(request)
	}
	return strings.Join(order, " ")
}

func TestRanksComeBeforeArrival(t *testing.T) {
	rankOf := map[string]Rank{"a1": Recheck, "a4": Critical}
	q, work := newQueue(t, 1, rankOf)
	add(work, "a1 a2 a3 a4 a5 a6")
	rankOf["a5"], rankOf["a2"] = Critical, Recheck
	add(work, "a5 a2 a3")
	if n := q.Backlog(types.NamespacedName{Name: "a"}); n != 5 {
		t.Errorf("backlog %d, want 5", n)
	}
	if !q.Waiting("a4", Changed) || !q.Waiting("a3", Changed) || q.Waiting("a3", Critical) || q.Waiting("a7", Recheck) {
		t.Error("Waiting must be true only if adding the request would neither queue nor promote it")
	}
	if got, want := drain(work), "a4 a5 a2 a3 a6 a1"; got != want {
		t.Errorf("order %q, want %q", got, want)
	}
	if len(q.sets)+len(q.turns)+len(q.waiting)+len(q.active) > 0 {
		t.Error("an empty queue retains state")
	}
}

func TestReplicaSetsTakeTurnsWhateverTheRank(t *testing.T) {
	_, work := newQueue(t, 1, map[string]Rank{"a1": Critical, "a2": Critical, "a3": Critical, "b1": Recheck})
	add(work, "a1 a2 a3 b1 c1 c2")
	if got, want := drain(work), "a1 b1 c1 a2 c2 a3"; got != want {
		t.Errorf("order %q, want %q", got, want)
	}
}

func TestRequestAddedDuringItsReconciliationRunsAgain(t *testing.T) {
	_, work := newQueue(t, 2, nil)
	work.Add("a1")
	request, _ := work.Get()
	work.Add("a1")
	if work.Len() != 0 {
		t.Fatal("the request would run twice concurrently")
	}
	work.Done(request)
	if got := drain(work); got != "a1" {
		t.Errorf("got %q, want a1", got)
	}
}

// startWorkers runs a controller's workers, which block in requests that do not start with z until unblock is closed.
// started waits until all of them are blocked or idle.
func startWorkers(q *Queue[string], work workqueue.TypedInterface[string], unblock <-chan struct{}) (started func() []string) {
	var mu sync.Mutex
	var requests []string
	for range q.Options().MaxConcurrentReconciles {
		go func() {
			for request, stop := work.Get(); !stop; request, stop = work.Get() {
				mu.Lock()
				requests = append(requests, request)
				mu.Unlock()
				if request[0] != 'z' {
					<-unblock
				}
				work.Done(request)
			}
		}()
	}
	return func() []string {
		synctest.Wait()
		return slices.Sorted(slices.Values(requests))
	}
}

func TestBlockedReplicaSetHoldsOnlyItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, work := newQueue(t, 2, nil)
		unblock := make(chan struct{})
		started := startWorkers(q, work, unblock)
		expect := func(want string) {
			t.Helper()
			if got := strings.Join(started(), " "); got != want {
				t.Errorf("started %q, want %q", got, want)
			}
		}
		add(work, "a1 a2 a3 a4 a5 a6 a7 a8 a9 z1 z2 z3")
		expect("a1 a2 z1 z2 z3")
		close(unblock)
		expect("a1 a2 a3 a4 a5 a6 a7 a8 a9 z1 z2 z3")
	})
}

func TestManyBlockedReplicaSetsLeaveAWorkerForAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const share, blocked, each = 8, reservedWorkers - 1, 10
		q, work := newQueue(t, share, nil)
		unblock := make(chan struct{})
		started := startWorkers(q, work, unblock)
		for set := range blocked {
			for i := range each {
				work.Add(fmt.Sprintf("%c%d", 'A'+set, i))
			}
			if got, want := len(started()), min(set+1, busyReplicaSets)*(share-1)+set+1; got != want {
				t.Errorf("%d ReplicaSets have %d workers, want %d", set+1, got, want)
			}
		}
		before := len(started())
		add(work, "z1 z2 z3")
		if got := strings.Join(started()[before:], " "); got != "z1 z2 z3" {
			t.Errorf("started %q, want all requests of the healthy ReplicaSet", got)
		}
		close(unblock)
		if got, want := len(started()), blocked*each+3; got != want || q.shared != 0 {
			t.Errorf("started %d of %d requests; %d shared workers count as busy", got, want, q.shared)
		}
	})
}
