package queues

import (
	"cmp"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	checkInterval = time.Second
	// blockedAfter is how long a queue must be held up to be reported. It exceeds a failover.
	blockedAfter = 30 * time.Second
	// idleAfter is how long a partition stays loaded without fetches, unless it has work left.
	idleAfter = time.Minute
)

// health is what a partition remembers for its reports.
type health struct {
	// used is the time of the last read.
	used ident.Instant
	// The failures to load or store the state, to write a dead letter, and to read the offset unreadable.
	state, letters, records failure
	unreadable              ident.Offset
	// start was the start offset at the last check, and flowing the last check at which it was not stuck there.
	start   ident.Offset
	flowing ident.Instant
}

// failure is a series of failed attempts. The zero value has none.
type failure struct {
	err   error
	since ident.Instant
	pause time.Duration
}

// note adds an attempt, and returns the pause before the next.
func (f *failure) note(now ident.Instant, err error) time.Duration {
	if f.err == nil {
		f.since = now
	}
	f.err, f.pause = err, min(max(2*f.pause, minBackoff), maxBackoff)
	return f.pause
}

func (f *failure) lasting(now ident.Instant) bool {
	return f.err != nil && now.Sub(f.since) >= blockedAfter
}

// check closes the partitions that are idle or no longer led, and describes the others.
func (s *Service) check() {
	s.suspensions.dropExpired(s.o.Clock.Now())
	report := s.unloadedQueues()
	for _, p := range s.all() {
		if view, open := p.check(); open {
			report = append(report, view)
		}
	}
	slices.SortFunc(report, func(a, b nodeapi.Queue) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	})
	s.mu.Lock()
	s.sessionCount.Set(float64(len(s.sessions)))
	s.mu.Unlock()
	s.publish(report)
}

func (p *partition) check() (view nodeapi.Queue, open bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, committed, _ := p.bounds()
	now, h := p.o.Clock.Now(), &p.health
	view = nodeapi.Queue{
		Group: p.queue.group, Topic: p.topic, TopicID: p.id.Topic, Index: p.id.Index,
		Start: ident.UnknownOffset, End: ident.UnknownOffset,
	}
	busy, stuck := false, false
	if p.core != nil {
		summary := p.core.Summary()
		view.Start, view.End, view.Locked, view.Archiving = p.core.Start(), p.core.End(), summary.Locked, summary.Archiving
		busy = summary.Locked > 0 || p.core.HasWrites()
		stuck = summary.Stuck && committed > view.End
	}
	if !busy && now.Sub(h.used) >= idleAfter && p.waiters.empty() {
		p.retire(now)
	}
	if !stuck || view.Start != h.start {
		h.start, h.flowing = view.Start, now
	}
	switch {
	case h.state.lasting(now):
		view.Blocked = &nodeapi.QueueBlock{Reason: nodeapi.QueueStateUnavailable, Offset: view.Start, Message: h.state.err.Error()}
	case h.letters.lasting(now) && view.Archiving > 0:
		view.Blocked = &nodeapi.QueueBlock{
			Reason: nodeapi.QueueDeadLetterFailing, Offset: p.core.Letters(1)[0].Offset, Message: h.letters.err.Error(),
		}
	case h.records.lasting(now) && now.Sub(h.used) < blockedAfter:
		view.Blocked = &nodeapi.QueueBlock{
			Reason: nodeapi.QueueRecordUnreadable, Offset: h.unreadable,
			Message: h.records.err.Error() + "; repair the partition, or reset the group's offset beyond the record",
		}
	case now.Sub(h.flowing) >= blockedAfter:
		view.Blocked = &nodeapi.QueueBlock{
			Reason: nodeapi.QueueRecordHeld, Offset: view.Start,
			Message: "no consumer has finished the record, and no later one fits within share.partition.max.record.locks; " +
				"reject the record, or restart the consumer that holds it",
		}
	}
	return view, p.closed == nil
}

// retire closes an idle partition. With pending dead letters it stores the state instead, which is fenced if the group has
// been reset or deleted. The mutex is held.
func (p *partition) retire(now ident.Instant) {
	if p.core == nil || !p.core.HasLetters() {
		p.closeLocked(errReload)
		return
	}
	p.health.used = now
	p.core.Pause()
	p.follow()
}
