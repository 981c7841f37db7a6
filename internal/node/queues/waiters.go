package queues

import (
	"slices"
	"sync"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/replication"
)

// waiters is the line of delayed fetches at one partition. A change wakes only the first. A fetch that finds records, or
// leaves without reading, wakes the next, so the cost of a record does not grow with the number of members.
type waiters struct {
	mu   sync.Mutex
	line []chan struct{}
	// drained is set when a read begins, and cleared by whatever may give the next read a different result.
	drained bool
}

// Changed implements replicas.Watcher and tiering.Waiter.
func (w *waiters) Changed(bool, *loop.Inline) { w.wake() }

// Session implements replicas.Watcher.
func (*waiters) Session() replication.Reader { return nil }

func (w *waiters) wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drained = false
	w.pass()
}

func (w *waiters) wakeAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.drained = false; len(w.line) > 0; {
		w.pass()
	}
}

// pass wakes the first fetch if there may be records. The mutex is held.
func (w *waiters) pass() {
	if !w.drained && len(w.line) > 0 {
		loop.Wake(w.line[0])
		w.line = slices.Delete(w.line, 0, 1)
	}
}

// beginRead reports whether a read may find something.
func (w *waiters) beginRead() (promising bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	promising, w.drained = !w.drained, true
	return promising
}

func (w *waiters) join(fetch chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.Contains(w.line, fetch) {
		w.line = append(w.line, fetch)
	}
	w.pass()
}

func (w *waiters) leave(fetch chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.line, fetch); i >= 0 {
		w.line = slices.Delete(w.line, i, i+1)
	}
	w.pass()
}

func (w *waiters) empty() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.line) == 0
}
