package kraft

import (
	"context"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// slowApply is the time from which applying a change is logged, and counts as a failure to follow the metadata.
const slowApply = time.Second

// change is an image and what is new in it.
type change struct {
	delta     *metadata.Delta
	image     *metadata.Image
	published time.Time
}

// backlog holds the changes that the subscribers have not finished applying. It is safe for concurrent use.
type backlog struct {
	kick chan struct{}

	mu      sync.Mutex
	changes []change // oldest first
}

func (b *backlog) add(c change) {
	b.mu.Lock()
	b.changes = append(b.changes, c)
	b.mu.Unlock()
	loop.Wake(b.kick)
}

func (b *backlog) oldest() (change, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.changes) == 0 {
		return change{}, false
	}
	return b.changes[0], true
}

func (b *backlog) removeOldest() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.changes[0] = change{} // the array must not keep the image alive
	b.changes = b.changes[1:]
}

// age is how long the oldest change has waited, or 0 if there is none.
func (b *backlog) age() time.Duration {
	if c, ok := b.oldest(); ok {
		return time.Since(c.published)
	}
	return 0
}

// notifySubscribers delivers the backlog in order until ctx ends.
func (p *publisher) notifySubscribers(ctx context.Context) {
	for loop.Wait(ctx, p.backlog.kick) {
		for c, ok := p.backlog.oldest(); ok; c, ok = p.backlog.oldest() {
			started := time.Now()
			for _, s := range p.member.subscribers {
				s.MetadataChanged(c.delta, c.image)
			}
			p.backlog.removeOldest()
			took := time.Since(started)
			p.member.metrics.apply.broker.Observe(took.Seconds())
			if took > slowApply {
				offset, _ := c.image.Position()
				p.member.logger.Warn("applying a metadata change was slow", "took", took, "offset", offset)
			}
			if ctx.Err() != nil {
				return
			}
		}
	}
}
