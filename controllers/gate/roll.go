package gate

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// RollNode is the state of a node as it affects the order of restarts.
type RollNode struct {
	ID     ident.NodeID
	Voter  bool
	Rack   string
	Health Health
	// Replace is true if the node has a pod that must be replaced.
	Replace bool
	// Rejoining is true if the node has not recovered from its last disruption yet.
	Rejoining bool
	// RecentlyReady is true if the pod is not ready but was a moment ago, as during a restart of its container.
	RecentlyReady bool
	// Advancing is true if the node is making progress in a snapshot install, metadata load or log recovery, which a restart would discard.
	Advancing bool
	// Warming is true if the pod is ready, but not yet for minReadySeconds.
	Warming bool
}

// Roll is the input of Next.
type Roll struct {
	Nodes []RollNode
	// Leader is the quorum leader, which is replaced last.
	Leader ident.NodeID
	// ByRack replaces as many brokers of one rack together as the gate allows.
	ByRack bool
}

// RollStep is what to do next. It is zero if no pod needs to be replaced.
type RollStep struct {
	// Stop lists the nodes to stop now, and Verdict permits it.
	Stop    []ident.NodeID
	Verdict Verdict
	// Await is a node that must become available before the roll continues.
	Await *RollNode
	// Blocked is the node that would be next. Verdict names its obstacle.
	Blocked *RollNode
}

// NextRollStep returns the next step. Broken pods are replaced first and together. Working pods wait until every updated node
// is available, which limits a bad spec to one step.
func NextRollStep(p Roll, g *Gate) RollStep {
	pending := filter(p.Nodes, func(n RollNode) bool { return n.Replace })
	if len(pending) == 0 {
		return RollStep{}
	}
	slices.SortFunc(pending, compare)
	// While the new spec may be at fault, a pod that is likely to recover by itself keeps the old one.
	suspect := slices.ContainsFunc(p.Nodes, func(n RollNode) bool { return !n.Replace && n.Health != Up })
	broken := filter(pending, func(n RollNode) bool { return n.Health == Broken && (!suspect || !n.RecentlyReady) })
	if step := extend(RollStep{}, broken, g); step.Stop != nil {
		return step
	}
	// A node that cannot rejoin on its previous spec must not wait for itself.
	rejoining := filter(pending, func(n RollNode) bool {
		return n.Rejoining && !n.Advancing && (!suspect || n.Health != Up && !n.RecentlyReady)
	})
	if len(rejoining) > 0 {
		return first(rejoining, g)
	}
	if i := slices.IndexFunc(p.Nodes, RollNode.holdsRoll); i >= 0 {
		return RollStep{Await: &p.Nodes[i]}
	}
	if len(pending) > 1 && !g.Gated(p.Leader) { // Ready brokers cannot hand over to a gated leader, so it cannot be last.
		pending = filter(pending, func(n RollNode) bool { return n.ID != p.Leader })
	}
	step := first(pending, g)
	if !p.ByRack || step.Stop == nil {
		return step
	}
	chosen := pending[slices.IndexFunc(pending, func(n RollNode) bool { return n.ID == step.Stop[0] })]
	return extend(step, filter(pending, func(n RollNode) bool { return n.Rack != "" && n.Rack == chosen.Rack && n.ID != chosen.ID }), g)
}

func (n RollNode) holdsRoll() bool {
	return n.Rejoining || n.Advancing || n.Warming || !n.Replace && n.Health != Up
}

// compare orders pods that are not ready before ready ones, and voters before brokers.
func compare(a, b RollNode) int {
	rank := func(n RollNode) int {
		switch {
		case n.Health != Up:
			return 0
		case n.Voter:
			return 1
		}
		return 2
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.ID, b.ID))
}

// first stops the first of the nodes that the gate allows.
func first(nodes []RollNode, g *Gate) RollStep {
	for _, n := range nodes {
		if verdict := g.Stop(n.ID); verdict.Allowed() {
			return RollStep{Stop: []ident.NodeID{n.ID}, Verdict: verdict}
		}
	}
	return RollStep{Blocked: &nodes[0], Verdict: g.Stop(nodes[0].ID)}
}

// extend adds each of the nodes that the gate allows to stop together with those in step.
func extend(step RollStep, nodes []RollNode, g *Gate) RollStep {
	for _, n := range nodes {
		together := append(slices.Clone(step.Stop), n.ID)
		if verdict := g.Stop(together...); verdict.Allowed() {
			step = RollStep{Stop: together, Verdict: verdict}
		}
	}
	return step
}

func filter(nodes []RollNode, keep func(RollNode) bool) []RollNode {
	return slices.DeleteFunc(slices.Clone(nodes), func(n RollNode) bool { return !keep(n) })
}
