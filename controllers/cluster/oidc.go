package cluster

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi/nodefact"
)

// SetOIDC replaces a node's problems with OIDC providers, and returns whether they changed.
func (b *FactBook) SetOIDC(node ident.NodeID, problems []nodefact.OIDCProblem) (changed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	changed, b.oidc[node] = !slices.Equal(b.oidc[node], problems), problems
	return changed
}

// OIDC returns the problems with OIDC providers that a node last reported. The caller must not modify them.
func (b *FactBook) OIDC(node ident.NodeID) []nodefact.OIDCProblem {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.oidc[node]
}

func (l *live) takeOIDC(node ident.NodeID, problems []nodefact.OIDCProblem) {
	if l.facts.SetOIDC(node, problems) {
		l.notify(Change{ReplicaSet: l.replicaSet})
	}
}
