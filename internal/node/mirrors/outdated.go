package mirrors

import (
	"context"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
)

const crossCheckInterval = 10 * time.Second

// newestRoute recognizes outdated metadata of the source. A deposed leader's short log would look like a truncation.
type newestRoute struct {
	route
	rejected int // in a row
}

// admit reports whether to use a route. One with an earlier leader epoch is rejected patience times in a row. If every broker
// reports it, the source has really gone back, as after a restore of its volumes.
func (n *newestRoute) admit(next route, patience int) bool {
	if next.topicID == n.topicID && next.Epoch >= 0 && next.Epoch < n.Epoch && n.rejected < patience {
		n.rejected++
		return false
	}
	*n = newestRoute{route: next}
	return true
}

// raise records a route if it has a later leader epoch, and reports whether it did.
func (n *newestRoute) raise(next route) bool {
	return next.topicID == n.topicID && next.Epoch > n.Epoch && n.admit(next, 0)
}

// outdated reports whether a route, which may be nil, must be ignored; see newestRoute.
func (p *partition) outdated(next *route, patience int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return next != nil && !p.newest.admit(*next, patience)
}

// crossCheck asks one broker of the source after another for later leader epochs. The broker that provides the routes may be
// isolated, and would then name itself as the leader indefinitely. No other result counts, so a dead or outdated broker does no harm.
func (w *worker) crossCheck(ctx context.Context) {
	for cluster := w.client.Cluster(); sleep(ctx, crossCheckInterval); cluster.Rotate() {
		partitions := w.partitions()
		if len(partitions) == 0 {
			continue
		}
		m, _ := metadataOf(ctx, cluster, partitions) // It is empty after a problem.
		for _, p := range partitions {
			next, _ := routeOf(m, p.topic, p.id.Index, p.link)
			p.mu.Lock()
			if next != nil && p.newest.raise(*next) {
				loop.Wake(w.refresh)
			}
			p.mu.Unlock()
		}
	}
}
