package oracle

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// Jobs numbers records from 1, and remembers only the unfinished ones. It is safe for concurrent use.
type Jobs struct {
	mu sync.Mutex
	// open has the time at which each produce was acknowledged, or the zero time.
	open map[uint64]time.Time

	sent, accepted, deadLettered, repeated uint64
}

// Send returns the number of the next record.
func (l *Jobs) Send() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == nil {
		l.open = map[uint64]time.Time{}
	}
	l.sent++
	l.open[l.sent] = time.Time{}
	return l.sent
}

// Produced records the outcome of a produce. A consumer may have finished the record before.
func (l *Jobs) Produced(n uint64, acknowledged bool, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, open := l.open[n]; open && acknowledged {
		l.open[n] = now
	} else {
		delete(l.open, n)
	}
}

// Accepted records that a member has processed a record.
func (l *Jobs) Accepted(n uint64) error { return l.finish(n, &l.accepted) }

// DeadLettered records that a record was read from the dead-letter topic.
func (l *Jobs) DeadLettered(n uint64) error { return l.finish(n, &l.deadLettered) }

func (l *Jobs) finish(n uint64, count *uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n == 0 || n > l.sent {
		return fmt.Errorf("received record %#x, which was never sent", n)
	}
	if _, open := l.open[n]; !open {
		count = &l.repeated
	}
	*count++
	delete(l.open, n)
	return nil
}

// Overdue fails if a record that was acknowledged before a time is unfinished.
func (l *Jobs) Overdue(before time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	count, first := 0, l.sent
	for n, acknowledged := range l.open {
		if !acknowledged.IsZero() && acknowledged.Before(before) {
			count, first = count+1, min(first, n)
		}
	}
	if count > 0 {
		return fmt.Errorf("%d acknowledged records are neither accepted nor dead-lettered, starting with number %d",
			count, first)
	}
	return nil
}

// Exercised fails unless both outcomes have occurred.
func (l *Jobs) Exercised() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.accepted == 0 || l.deadLettered == 0 {
		return errors.New("the queue proves nothing, because no record was accepted or none was dead-lettered")
	}
	return nil
}

func (l *Jobs) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return fmt.Sprintf("%d records sent, %d accepted, %d dead-lettered, %d repeats",
		l.sent, l.accepted, l.deadLettered, l.repeated)
}
