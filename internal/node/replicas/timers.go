package replicas

import (
	"container/heap"
	"context"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/ident"
)

// timers calls the replicas when their cores' deadlines come. One heap and one timer serve all of them; an idle
// follower has no entry.
type timers struct {
	clock    loop.Clock
	activity loop.Activity

	mu    sync.Mutex
	heap  deadlineHeap
	byRep map[*Replica]*deadline
	armed ident.Instant // when run wakes up by itself
	kick  chan struct{}
}

type deadline struct {
	replica *Replica
	at      ident.Instant
	index   int
}

func newTimers(c loop.Clock) *timers {
	return &timers{clock: c, armed: ident.Never, byRep: map[*Replica]*deadline{}, kick: make(chan struct{}, 1)}
}

// coarse delays a distant deadline by less than 2%, to a time that it shares with others. Thousands of idle leaders
// would otherwise each wake the process for their check of the ISR.
func coarse(now, at ident.Instant) ident.Instant {
	const distant, step = 5 * time.Second, ident.Instant(100 * time.Millisecond)
	if at > ident.Never-step || at.Sub(now) < distant {
		return at
	}
	return (at + step - 1) / step * step
}

// set replaces the replica's deadline; ident.Never removes it.
func (t *timers) set(r *Replica, at ident.Instant) {
	t.mu.Lock()
	defer t.mu.Unlock()
	entry, ok := t.byRep[r]
	switch {
	case !ok && at == ident.Never:
		return
	case !ok:
		entry = &deadline{replica: r, at: at}
		t.byRep[r] = entry
		heap.Push(&t.heap, entry)
	case at == ident.Never:
		heap.Remove(&t.heap, entry.index)
		delete(t.byRep, r)
		return
	case entry.at == at:
		return
	default:
		entry.at = at
		heap.Fix(&t.heap, entry.index)
	}
	if at < t.armed { // for a later deadline, one early wake-up is cheaper than a wake-up for each change
		t.armed = at
		loop.Wake(t.kick)
	}
}

// due takes out all replicas whose deadline has passed and returns the next one's.
func (t *timers) due() (due []*Replica, next ident.Instant) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.clock.Now()
	for len(t.heap) > 0 && t.heap[0].at <= now {
		entry := heap.Pop(&t.heap).(*deadline)
		delete(t.byRep, entry.replica)
		due = append(due, entry.replica)
	}
	t.armed = ident.Never
	if len(t.heap) > 0 {
		t.armed = t.heap[0].at
	}
	return due, t.armed
}

func (t *timers) run(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		due, next := t.due()
		for _, r := range due {
			t.activity.Begin()
			r.tick()
			t.activity.Idle()
		}
		if len(due) > 0 {
			continue
		}
		timer.Reset(t.clock.Until(next))
		select {
		case <-ctx.Done():
			return
		case <-t.kick:
		case <-timer.C:
		}
	}
}

// deadlineHeap is a container/heap with the earliest deadline first.
type deadlineHeap []*deadline

func (h deadlineHeap) Len() int           { return len(h) }
func (h deadlineHeap) Less(i, j int) bool { return h[i].at < h[j].at }
func (h deadlineHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

// Push implements heap.Interface.
func (h *deadlineHeap) Push(x any) {
	d := x.(*deadline)
	d.index = len(*h)
	*h = append(*h, d)
}

// Pop implements heap.Interface.
func (h *deadlineHeap) Pop() any {
	old := *h
	last := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	return last
}
