package loop

import (
	"context"
	"sync"
)

// Group runs goroutines for callers that can outlive the node's loops, such as a callback on a closed connection.
// Checking a context before sync.WaitGroup.Go is not enough for them: Wait can return between the two calls. The zero
// value is ready. It is safe for concurrent use.
type Group struct {
	mu      sync.Mutex
	stopped bool
	running sync.WaitGroup
}

// Go runs f in a new goroutine. It returns false, without running f, once Stop has been called.
func (g *Group) Go(f func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.stopped {
		g.running.Go(f)
	}
	return !g.stopped
}

// Stop rejects further goroutines and waits for those that are running.
func (g *Group) Stop() {
	g.mu.Lock()
	g.stopped = true
	g.mu.Unlock()
	g.running.Wait()
}

// StopWith stops the group when ctx ends, and makes parent wait for that.
func (g *Group) StopWith(ctx context.Context, parent *sync.WaitGroup) {
	parent.Go(func() {
		<-ctx.Done()
		g.Stop()
	})
}
