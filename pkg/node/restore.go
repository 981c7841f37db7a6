package node

import "github.com/highwater-io/highwater/internal/nodeapi"

// restoreProblem returns why this node, as the active controller, has not imported the metadata of a restore, or nil.
func (n *Node) restoreProblem() *nodeapi.TieringProblem {
	if importer := n.importer.Load(); importer != nil {
		return importer.Problem()
	}
	return nil
}
