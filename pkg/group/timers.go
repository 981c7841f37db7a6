package group

import (
	"cmp"
	"container/heap"

	"github.com/highwater-io/highwater/pkg/ident"
)

// wakeAt makes sure that the group is checked no later than deadline, and returns deadline. Extending or clearing a
// deadline needs no call: the group wakes early and calls wakeAt for the deadlines that remain. A heartbeat therefore
// does not touch the heap.
func (g *group) wakeAt(deadline ident.Instant) ident.Instant {
	if deadline < g.wake {
		g.wake = deadline
		if g.timer < 0 {
			heap.Push(&g.env.timers, g)
		} else {
			heap.Fix(&g.env.timers, g.timer)
		}
	}
	return deadline
}

// passed reports whether a deadline has passed, and otherwise keeps the group's timer running for it.
func (g *group) passed(deadline ident.Instant) bool {
	if deadline <= g.env.now.Monotonic {
		return true
	}
	g.wakeAt(deadline)
	return false
}

func (g *group) cancelTimer() {
	if g.timer >= 0 {
		heap.Remove(&g.env.timers, g.timer)
	}
	g.wake = ident.Never
}

// timerHeap implements heap.Interface.
type timerHeap []*group

func (h timerHeap) Len() int { return len(h) }

func (h timerHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].wake, h[j].wake), cmp.Compare(h[i].id, h[j].id)) < 0
}

func (h timerHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].timer, h[j].timer = i, j
}

func (h *timerHeap) Push(x any) {
	g := x.(*group)
	g.timer = len(*h)
	*h = append(*h, g)
}

func (h *timerHeap) Pop() any {
	last := len(*h) - 1
	g := (*h)[last]
	(*h)[last], g.timer = nil, -1
	*h = (*h)[:last]
	return g
}

// takeDue removes and returns the groups whose timers have expired.
func (h *timerHeap) takeDue(now ident.Instant) (due []*group) {
	for len(*h) > 0 && (*h)[0].wake <= now {
		g := heap.Pop(h).(*group)
		g.wake = ident.Never
		due = append(due, g)
	}
	return due
}
