package replicas

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
)

// imageProgress tracks whether the replicas have caught up with the manager's image. Metadata responses name this
// broker as a leader as soon as the image does, which is before the replica is open and has applied the image.
type imageProgress struct {
	settled atomic.Bool

	mu       sync.Mutex
	advanced chan struct{} // closed by the next advance; nil without waiters
}

// advance wakes the waiters after an image was applied or a log was opened.
func (p *imageProgress) advance(settled bool) {
	p.settled.Store(settled)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.advanced != nil {
		close(p.advanced)
		p.advanced = nil
	}
}

func (p *imageProgress) next() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.advanced == nil {
		p.advanced = make(chan struct{})
	}
	return p.advanced
}

// Settled reports whether every replica is open and has applied all images that Image has returned.
func (m *Manager) Settled() bool { return m.applier.progress.settled.Load() }

// AwaitLeader waits while the image names this broker as a partition's leader and the replica is not ready to lead, but
// not beyond until or the end of ctx.
func (m *Manager) AwaitLeader(ctx context.Context, id ident.TopicPartition, until ident.Instant) {
	for !m.Settled() {
		advanced := m.applier.progress.next() // before the check, so that no advance is missed
		if !m.becomingLeader(id) || m.env.Clock.Now() >= until || ctx.Err() != nil {
			return
		}
		timer := time.NewTimer(m.env.Clock.Until(until))
		select {
		case <-advanced:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

func (m *Manager) becomingLeader(id ident.TopicPartition) bool {
	state, ok := m.env.Image().Partition(id)
	if !ok || state.Leader != m.env.Config.NodeID || m.env.Dir.Offline() != nil {
		return false
	}
	behind := true
	if r, ok := m.hosted.get(id); ok {
		r.do(func(_ ident.Instant, p *exec.Partition) { behind = p.Core().LeaderEpoch() < state.LeaderEpoch })
	}
	return behind
}
