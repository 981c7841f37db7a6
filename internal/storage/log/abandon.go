package log

import (
	"errors"
	"fmt"
)

// Abandoning waits for the flush and the maintenance in progress on a log whose directory is about to be deleted.
type Abandoning struct {
	syncs       *syncs
	maintenance *Chores
	closed      error
}

// BeginAbandon prevents further maintenance. Afterwards the owner may call only Abandon, and the EndFlush, EndChores,
// EndScrub or EndClean of work in progress.
func (l *Log) BeginAbandon() *Abandoning {
	a := &Abandoning{&l.flusher.syncs, l.maintainer.maintenance, fmt.Errorf("log %s: %w", l.dir, ErrClosed)}
	if a.maintenance != nil {
		a.maintenance.stopped.Store(true)
	}
	return a
}

// Over reports whether Wait would return immediately. Like Wait, it fails any flush that has not reached the disk yet,
// which could otherwise start between the 2 calls.
func (a *Abandoning) Over() bool {
	if !a.syncs.tryFail(a.closed) {
		return false
	}
	if a.maintenance == nil {
		return true
	}
	if !a.maintenance.mu.TryLock() {
		return false
	}
	a.maintenance.mu.Unlock()
	return true
}

// Wait returns when nothing writes to the directory any more. A flush that has not started yet fails. It blocks on the
// disk, and does not need the owner's lock.
func (a *Abandoning) Wait() {
	a.syncs.fail(a.closed)
	if a.maintenance != nil {
		a.maintenance.stop()
	}
}

// Abandon closes the files of a log that is about to be deleted, without syncing them. It waits for work in progress
// and writes nothing afterwards, because another log may reuse the directory.
func (l *Log) Abandon() {
	if errors.Is(l.err, ErrClosed) {
		return
	}
	a := l.BeginAbandon()
	a.Wait()
	l.maintainer.stop()
	for _, s := range l.segments {
		s.drop()
	}
	l.producers.ReleaseBudget()
	l.err = a.closed
}
