package node

import (
	"github.com/highwater-io/highwater/internal/node/audit"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// newTrail returns the audit trail, which reports deletions as node events.
func (n *Node) newTrail() *audit.Trail {
	return audit.New(n.logger, func(deletion nodeapi.Deletion) {
		n.facts.Add(nodeapi.Fact{Kind: nodeapi.ClientDeleted, Time: n.clock.Wall().UTC(), Replica: n.cfg.NodeID, Deletion: deletion})
	})
}
