package group

import (
	"cmp"
	"container/heap"

	"github.com/highwater-io/highwater/pkg/ident"
)

// NextDeadline returns when Tick must be called next. Any call to the shard can change it.
func (s *Shard) NextDeadline() ident.Instant {
	next := min(s.journal.NextDeadline(), s.retentionCheck)
	if len(s.timers) > 0 {
		next = min(next, s.timers[0].wake)
	}
	return next
}

// Tick acts on the deadlines that have passed.
func (s *Shard) Tick(now Time) {
	s.now = now
	s.journal.Tick(now.Monotonic)
	var due []*group
	for len(s.timers) > 0 && s.timers[0].wake <= now.Monotonic {
		due = append(due, s.timers[0])
		s.cancelTimer(s.timers[0])
	}
	for _, g := range due {
		if g.consumer != nil {
			s.tickConsumer(g)
		} else {
			s.tickClassic(g)
		}
		s.settle(g)
	}
	if s.retentionCheck <= now.Monotonic {
		s.retentionCheck = now.Monotonic.Add(s.cfg.Timing.RetentionCheckInterval)
		s.eachGroup(s.expireOffsets)
	}
}

// wakeAt makes sure that the group is checked no later than deadline, and returns deadline. Extending or clearing a
// deadline needs no call: the group wakes early and calls wakeAt for the deadlines that remain. A heartbeat therefore does
// not touch the heap.
func (s *Shard) wakeAt(g *group, deadline ident.Instant) ident.Instant {
	if deadline < g.wake {
		if g.wake = deadline; g.timer < 0 {
			heap.Push(&s.timers, g)
		} else {
			heap.Fix(&s.timers, g.timer)
		}
	}
	return deadline
}

// passed reports whether a deadline has passed, and otherwise keeps the group's timer running for it.
func (s *Shard) passed(g *group, deadline ident.Instant) bool {
	if deadline <= s.now.Monotonic {
		return true
	}
	s.wakeAt(g, deadline)
	return false
}

func (s *Shard) cancelTimer(g *group) {
	if g.timer >= 0 {
		heap.Remove(&s.timers, g.timer)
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
