package cluster

import (
	"context"
	"net/url"
	"time"

	"k8s.io/utils/ptr"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// startupInterval is the time between 2 samples of a node. Each sample that differs is a write of the status.
	startupInterval = 10 * time.Second
	maxStartupBytes = 64 << 10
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

// watchStartup samples a node's startup progress until ctx ends. It never pauses, because the metadata does not show that
// a dedicated voter has restarted.
func (l *live) watchStartup(ctx context.Context, node ident.NodeID, address string) {
	every(ctx, startupInterval, func() {
		if sampled := l.facts.setStartup(node, l.readStartup(ctx, address)); l.facts.showWithheld(node) || sampled {
			l.notify(Change{ReplicaSet: l.replicaSet})
		}
	})
}

// readStartup returns nil if the node is down or its release lacks the route.
func (l *live) readStartup(ctx context.Context, address string) *Startup {
	var sample Startup
	if err := l.getJSON(ctx, url.URL{Host: address, Path: nodeapi.StartupPath}, maxStartupBytes, &sample); err != nil {
		l.log.V(1).Info("failed to read the startup progress of a node", "address", address, "error", err.Error())
		return nil
	}
	return &sample
}
