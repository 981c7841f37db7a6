package cluster

import (
	"maps"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// SetDefaults records the startup settings that a node reported and returns whether they changed.
func (b *FactBook) SetDefaults(node ident.NodeID, defaults nodeapi.Defaults) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	previous, known := b.defaults[node]
	b.defaults[node] = defaults
	return !known || previous != defaults
}

// Defaults returns the startup settings of every node that has responded. The value is zero for a node whose version
// does not report them.
func (b *FactBook) Defaults() map[ident.NodeID]nodeapi.Defaults {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.defaults)
}

// SetThrottle records a node's nodeapi.FactPage.Throttle and returns whether it changed.
func (b *FactBook) SetThrottle(node ident.NodeID, bytesPerSecond *int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	previous, known := b.throttles[node]
	if bytesPerSecond == nil {
		delete(b.throttles, node)
		return known
	}
	b.throttles[node] = *bytesPerSecond
	return !known || previous != *bytesPerSecond
}

// Throttle returns the reassignment throttle that a node last reported, where 0 is no limit.
func (b *FactBook) Throttle(node ident.NodeID) (bytesPerSecond int64, known bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	bytesPerSecond, known = b.throttles[node]
	return bytesPerSecond, known
}
