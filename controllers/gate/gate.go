package gate

import (
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Health is the state of a node's pod.
type Health int

const (
	// Down means that the pod is missing, terminating or not ready. The node may still be serving, but others cannot
	// rely on it.
	Down Health = iota
	// Up means that the pod is ready.
	Up
	// Broken means that the pod is not running a working node, so that replacing it interrupts nothing.
	Broken
)

// Node is a node that the operator manages.
type Node struct {
	Pod    types.UID
	Health Health
	// Gated means that the node is Down only for clients: it replicates, but awaits a readiness gate, its route or its OIDC keys.
	Gated bool
	// VolumeDeleted means that the node's data does not outlive its pod.
	VolumeDeleted bool
	// LossAccepted means that an administrator has agreed to lose data that exists only on this node.
	LossAccepted bool
}

// Voter is a member of the committed voter set.
type Voter struct {
	ID       ident.NodeID
	CaughtUp bool
}

// Cluster is the input of a decision.
type Cluster struct {
	// Image is the committed metadata, confirmed as current by the quorum leader. Without that confirmation it must be
	// nil, and only broken nodes may be stopped.
	Image *metadata.Image
	// DefaultMinISR applies to topics for which the metadata has no min ISR.
	DefaultMinISR int32
	Voters        []Voter
	// WantedVoters is the number of voters in the spec.
	WantedVoters int
	// ChangingVoters lists the members of the old and the new voter set while a change between them may be in flight.
	ChangingVoters []ident.NodeID
	// Nodes omits brokers that the operator does not manage. Those count as up while they are in an ISR.
	Nodes map[ident.NodeID]Node
}

// Gate answers questions about one state of a cluster.
type Gate struct {
	cluster Cluster
	hosted  func() map[ident.NodeID][]Replica
}

// New returns the gate of a cluster. The partitions are indexed by broker when a question first needs them.
func New(c Cluster) *Gate {
	return &Gate{cluster: c, hosted: sync.OnceValue(func() map[ident.NodeID][]Replica { return indexPartitions(c) })}
}

// Stop decides whether the nodes may be stopped at the same time.
func (g *Gate) Stop(ids ...ident.NodeID) Verdict {
	var pods []types.UID
	for _, id := range ids {
		node := g.cluster.Nodes[id]
		if obstacle := g.obstacle(id, node, ids); obstacle != "" {
			return Verdict{obstacle: obstacle}
		}
		pods = append(pods, node.Pod)
	}
	return Verdict{pods: pods}
}

// StopAll permits stopping the nodes regardless of availability, for hibernation. It still protects data: a deleted
// volume is destroyed when its pod stops.
func (g *Gate) StopAll(ids ...ident.NodeID) Verdict {
	var pods []types.UID
	for _, id := range ids {
		node := g.cluster.Nodes[id]
		if node.VolumeDeleted {
			return deny("the PVC of node %d is being deleted and must be replaced first", id)
		}
		pods = append(pods, node.Pod)
	}
	return Verdict{pods: pods}
}

func (g *Gate) obstacle(id ident.NodeID, node Node, stopped []ident.NodeID) string {
	if node.VolumeDeleted && !node.LossAccepted {
		if obstacle := g.Discard(id, stopped...); obstacle != "" {
			return obstacle
		}
	}
	switch {
	case node.Health == Broken:
		return ""
	case g.cluster.Image == nil:
		return unconfirmed
	}
	if obstacle := g.quorumObstacle(id, stopped); obstacle != "" {
		return obstacle
	}
	return g.isrObstacle(id, stopped)
}

const unconfirmed = "the operator has no current metadata from a quorum leader"

// remains reports whether a node can be relied on after others have been stopped.
func (g *Gate) remains(id ident.NodeID, stopped []ident.NodeID) bool {
	node, managed := g.cluster.Nodes[id]
	return !slices.Contains(stopped, id) && (!managed || node.Health == Up || node.Gated && g.allGated(stopped))
}

// Gated reports whether a node is down only for clients.
func (g *Gate) Gated(id ident.NodeID) bool { return g.cluster.Nodes[id].Gated }

// allGated reports whether clients lose nothing if gated nodes take over from these. Otherwise a readiness gate that
// never becomes true on any broker would also block its own removal.
func (g *Gate) allGated(ids []ident.NodeID) bool {
	return len(ids) > 0 && !slices.ContainsFunc(ids, func(id ident.NodeID) bool { return !g.Gated(id) })
}
