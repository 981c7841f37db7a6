package gate_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maxSteps exceeds what the largest model needs: 11 nodes, each stopped once and recovering twice in 3 stages.
const maxSteps = 100

// model is a cluster whose ISRs and quorum follow from the state of its nodes.
type model struct {
	t *rapid.T
	gate.Roll
	voters     ids
	partitions []gatetest.Partition
	// badSpec keeps every replaced pod from starting.
	badSpec  bool
	replaced ids
}

func drawModel(t *rapid.T) *model {
	m := &model{t: t, Roll: gate.Roll{ByRack: rapid.Bool().Draw(t, "by rack")}}
	m.voters = rapid.SampledFrom([]ids{{1000}, {1000, 1001, 1002}, {1000, 1001, 1002, 1003, 1004}, {0}, {0, 1, 2}}).Draw(t, "voters")
	brokers := ids{0, 1, 2, 3, 4, 5}[:rapid.IntRange(3, 6).Draw(t, "brokers")]
	for _, id := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(brokers, m.voters)))) {
		n := gate.RollNode{ID: id, Voter: slices.Contains(m.voters, id), Health: gate.Up, Replace: rapid.IntRange(0, 3).Draw(t, "current") < 3}
		if slices.Contains(brokers, id) {
			n.Rack = rapid.SampledFrom([]string{"a", "b", "c", ""}).Draw(t, "rack")
		}
		if rapid.IntRange(0, 3).Draw(t, "troubled") == 3 {
			n.Health = rapid.SampledFrom([]gate.Health{gate.Up, gate.Down, gate.Broken}).Draw(t, "health")
			n.Rejoining = rapid.Bool().Draw(t, "rejoining")
			n.Warming = n.Health == gate.Up && rapid.Bool().Draw(t, "warming")
		}
		m.Nodes = append(m.Nodes, n)
	}
	for range rapid.IntRange(0, 4).Draw(t, "partitions") {
		replicas := rapid.Permutation(brokers).Draw(t, "order")[:rapid.IntRange(1, 3).Draw(t, "factor")]
		m.partitions = append(m.partitions, gatetest.Partition{Replicas: replicas, MinISR: rapid.IntRange(1, 3).Draw(t, "min ISR")})
	}
	m.Leader = rapid.SampledFrom(m.voters).Draw(t, "leader")
	return m
}

func (m *model) node(id ident.NodeID) *gate.RollNode {
	return &m.Nodes[slices.IndexFunc(m.Nodes, func(n gate.RollNode) bool { return n.ID == id })]
}

func (m *model) where(match func(gate.RollNode) bool) (found ids) {
	for _, n := range m.Nodes {
		if match(n) {
			found = append(found, n.ID)
		}
	}
	return found
}

func (m *model) outdated() ids { return m.where(func(n gate.RollNode) bool { return n.Replace }) }

func (m *model) next() gate.RollStep {
	behind := func(id ident.NodeID) bool { return m.node(id).Health != gate.Up || m.node(id).Rejoining }
	for i, p := range m.partitions {
		m.partitions[i].ISR = slices.DeleteFunc(slices.Clone(p.Replicas), behind)
	}
	c := gatetest.Cluster(nil, m.voters, m.partitions...)
	for i, v := range c.Voters {
		c.Voters[i].CaughtUp = !behind(v.ID)
	}
	for _, n := range m.Nodes {
		c.Nodes[n.ID] = gate.Node{Pod: gatetest.Pod(n.ID), Health: n.Health}
	}
	if up := m.where(func(n gate.RollNode) bool { return n.Voter && n.Health == gate.Up }); len(up) <= len(m.voters)/2 {
		c.Image, c.Voters, m.Leader = nil, nil, ident.NoNode
	} else if m.Leader == ident.NoNode {
		m.Leader = rapid.SampledFrom(up).Draw(m.t, "new leader")
	}
	return gate.NextRollStep(m.Roll, gate.New(c))
}

// changes reports whether the node's state changes without the roll. A broken, outdated pod stays broken.
func (m *model) changes(n gate.RollNode) bool {
	if n.Replace && n.Health == gate.Broken || m.badSpec && slices.Contains(m.replaced, n.ID) {
		return false
	}
	return n.Health != gate.Up || n.Rejoining || n.Warming
}

// advance takes a node one stage towards recovery. An outdated pod that is down may break instead.
func (m *model) advance(n *gate.RollNode) {
	switch {
	case n.Health == gate.Down && n.Replace && rapid.Bool().Draw(m.t, "breaks"):
		n.Health = gate.Broken
	case n.Health != gate.Up:
		n.Health, n.Warming = gate.Up, true
	case n.Warming:
		n.Warming = false
	default:
		n.Rejoining = false
	}
}

// run follows the roll until it is done or waits for something that never changes, and returns that last step. check
// receives the nodes of each step before they stop.
func (m *model) run(check func(stop ids)) gate.RollStep {
	for range maxSteps {
		step := m.next()
		if step.Stop != nil {
			check(step.Stop)
			m.stop(step)
			continue
		}
		changing := m.where(m.changes)
		if len(changing) == 0 || step.Await == nil && step.Blocked == nil {
			return step
		}
		m.advance(m.node(rapid.SampledFrom(changing).Draw(m.t, "advances")))
	}
	m.t.Fatalf("the roll has not ended after %d steps: %+v", maxSteps, m.Roll)
	return gate.RollStep{}
}

func (m *model) stop(step gate.RollStep) {
	for _, id := range step.Stop {
		if !step.Verdict.Permits(gatetest.Pod(id)) {
			m.t.Fatalf("the verdict for %v does not cover node %d", step.Stop, id)
		}
		n := m.node(id)
		n.Replace, n.Rejoining, n.Warming, n.Health = false, true, false, gate.Down
		if m.badSpec {
			n.Health = gate.Broken
		}
		if id == m.Leader {
			m.Leader = ident.NoNode
		}
		m.replaced = append(m.replaced, id)
	}
}

// working reports whether a node is neither broken nor still recovering from an earlier disruption.
func (m *model) working(id ident.NodeID) bool {
	return m.node(id).Health != gate.Broken && !m.node(id).Rejoining
}

func TestRollReplacesEachOutdatedPodOnceAndTheQuorumLeaderLast(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := drawModel(t)
		want := m.outdated()
		last := m.run(func(stop ids) {
			if slices.Contains(stop, m.Leader) && m.working(m.Leader) && len(m.outdated()) > 1 {
				t.Fatalf("stopping %v includes the quorum leader %d, but %v are outdated", stop, m.Leader, m.outdated())
			}
		})
		if last.Await != nil || last.Blocked != nil {
			t.Fatalf("the roll is stuck at %+v in %+v", last, m.Roll)
		}
		if got := slices.Sorted(slices.Values(m.replaced)); !slices.Equal(got, want) {
			t.Fatalf("replaced %v, want %v", got, want)
		}
	})
}

func TestSpecThatNeverStartsStopsAtMostOneStepOfWorkingPods(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := drawModel(t)
		m.badSpec = true
		outdated := m.outdated()
		m.run(func(stop ids) {
			if len(m.replaced) > 0 && slices.ContainsFunc(stop, m.working) {
				t.Fatalf("stopping %v although %v have not started", stop, m.replaced)
			}
		})
		if len(outdated) > 0 && len(m.replaced) == 0 {
			t.Fatalf("none of %v was replaced", outdated)
		}
	})
}
