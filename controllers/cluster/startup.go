package cluster

import (
	"context"

	"k8s.io/utils/ptr"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Startup is the progress of a starting node.
type Startup = nodeapi.Startup

// setStartup stores a node's sample, which may be nil, and reports whether it shows a change.
func (b *FactBook) setStartup(node ident.NodeID, s *Startup) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	last := ptr.Deref(b.startups[node], Startup{})
	b.startups[node] = s
	return s != nil && *s != last
}

// readStartup samples a node's progress. It also does so after the start, because the metadata does not show that a
// dedicated voter has restarted.
func (l *live) readStartup(ctx context.Context, n *watchedNode) {
	sample := &Startup{}
	if n.get(ctx, startupRoute, nil, sample) != nil {
		sample = nil
	}
	if ctx.Err() != nil { // The pod has been replaced.
		return
	}
	sampled := l.facts.setStartup(n.id, sample)
	if l.facts.showWithheld(n.id) || sampled {
		l.notify(Change{ReplicaSet: l.replicaSet})
	}
}
