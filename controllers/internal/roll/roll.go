package roll

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Node is the state of a node as it affects the order of restarts.
type Node struct {
	ID     ident.NodeID
	Voter  bool
	Rack   string
	Health gate.Health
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

// Plan is the input of Next.
type Plan struct {
	Nodes []Node
	// Leader is the quorum leader, which is replaced last.
	Leader ident.NodeID
	// ByRack replaces as many brokers of one rack together as the gate allows.
	ByRack bool
}

// Step is what to do next. It is zero if no pod needs to be replaced.
type Step struct {
	// Stop lists the nodes to stop now, and Verdict permits it.
	Stop    []ident.NodeID
	Verdict gate.Verdict
	// Await is a node that must become available before the roll continues.
	Await *Node
	// Blocked is the node that would be next. Verdict names its obstacle.
	Blocked *Node
}

// Next returns the next step. Broken pods are replaced first and together. Working pods wait until every updated node
// is available, which limits a bad spec to one step.
func Next(p Plan, g *gate.Gate) Step {
	pending := filter(p.Nodes, func(n Node) bool { return n.Replace })
	if len(pending) == 0 {
		return Step{}
	}
	slices.SortFunc(pending, compare)
	// While the new spec may be at fault, a pod that is likely to recover by itself keeps the old one.
	suspect := slices.ContainsFunc(p.Nodes, func(n Node) bool { return !n.Replace && n.Health != gate.Up })
	broken := filter(pending, func(n Node) bool { return n.Health == gate.Broken && (!suspect || !n.RecentlyReady) })
	if step := extend(Step{}, broken, g); step.Stop != nil {
		return step
	}
	// A node that cannot rejoin on its previous spec must not wait for itself.
	rejoining := filter(pending, func(n Node) bool {
		return n.Rejoining && !n.Advancing && (!suspect || n.Health != gate.Up && !n.RecentlyReady)
	})
	if len(rejoining) > 0 {
		return first(rejoining, g)
	}
	if i := slices.IndexFunc(p.Nodes, Node.holdsRoll); i >= 0 {
		return Step{Await: &p.Nodes[i]}
	}
	if len(pending) > 1 && !g.Gated(p.Leader) { // Ready brokers cannot hand over to a gated leader, so it cannot be last.
		pending = filter(pending, func(n Node) bool { return n.ID != p.Leader })
	}
	step := first(pending, g)
	if !p.ByRack || step.Stop == nil {
		return step
	}
	chosen := pending[slices.IndexFunc(pending, func(n Node) bool { return n.ID == step.Stop[0] })]
	return extend(step, filter(pending, func(n Node) bool { return n.Rack != "" && n.Rack == chosen.Rack && n.ID != chosen.ID }), g)
}

func (n Node) holdsRoll() bool {
	return n.Rejoining || n.Advancing || n.Warming || !n.Replace && n.Health != gate.Up
}

// compare orders pods that are not ready before ready ones, and voters before brokers.
func compare(a, b Node) int {
	rank := func(n Node) int {
		switch {
		case n.Health != gate.Up:
			return 0
		case n.Voter:
			return 1
		}
		return 2
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.ID, b.ID))
}

// first stops the first of the nodes that the gate allows.
func first(nodes []Node, g *gate.Gate) Step {
	for _, n := range nodes {
		if verdict := g.Stop(n.ID); verdict.Allowed() {
			return Step{Stop: []ident.NodeID{n.ID}, Verdict: verdict}
		}
	}
	return Step{Blocked: &nodes[0], Verdict: g.Stop(nodes[0].ID)}
}

// extend adds each of the nodes that the gate allows to stop together with those in step.
func extend(step Step, nodes []Node, g *gate.Gate) Step {
	for _, n := range nodes {
		together := append(slices.Clone(step.Stop), n.ID)
		if verdict := g.Stop(together...); verdict.Allowed() {
			step = Step{Stop: together, Verdict: verdict}
		}
	}
	return step
}

func filter(nodes []Node, keep func(Node) bool) []Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return !keep(n) })
}
