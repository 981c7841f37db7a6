package cluster

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// SetOIDC replaces a node's problems with OIDC providers, and returns whether they changed.
func (b *FactBook) SetOIDC(node ident.NodeID, problems []nodeapi.OIDCProblem) (changed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	changed, b.oidc[node] = !slices.Equal(b.oidc[node], problems), problems
	return changed
}

// OIDC returns the problems with OIDC providers that a node last reported. The caller must not modify them.
func (b *FactBook) OIDC(node ident.NodeID) []nodeapi.OIDCProblem {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.oidc[node]
}

func (l *live) takeOIDC(node ident.NodeID, problems []nodeapi.OIDCProblem) {
	if l.facts.SetOIDC(node, problems) {
		l.notify(Change{ReplicaSet: l.replicaSet})
	}
}
