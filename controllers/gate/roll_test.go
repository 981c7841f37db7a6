package gate_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/pkg/ident"
)

// fixture has 6 outdated brokers in racks a, b and c, and 3 outdated voters of which 1001 leads.
type fixture struct {
	gate.Roll
	partitions []gatetest.Partition
	gated      ids
}

func newFixture() *fixture {
	f := &fixture{Roll: gate.Roll{Leader: 1001}}
	for id := range ident.NodeID(6) {
		f.Nodes = append(f.Nodes, gate.RollNode{ID: id, Rack: string(rune('a' + id%3)), Health: gate.Up, Replace: true})
	}
	for id := range ident.NodeID(3) {
		f.Nodes = append(f.Nodes, gate.RollNode{ID: 1000 + id, Voter: true, Health: gate.Up, Replace: true})
	}
	for _, replicas := range []ids{{0, 1, 2}, {3, 4, 5}} {
		f.partitions = append(f.partitions, gatetest.Partition{Replicas: replicas, ISR: replicas, MinISR: 2})
	}
	return f
}

func (f *fixture) node(id ident.NodeID) *gate.RollNode {
	return &f.Nodes[slices.IndexFunc(f.Nodes, func(n gate.RollNode) bool { return n.ID == id })]
}

func (f *fixture) next() gate.RollStep {
	c := gatetest.Cluster(nil, ids{1000, 1001, 1002}, f.partitions...)
	for _, n := range f.Nodes {
		c.Nodes[n.ID] = gate.Node{Pod: gatetest.Pod(n.ID), Health: n.Health, Gated: n.Health == gate.Down && slices.Contains(f.gated, n.ID)}
	}
	return gate.NextRollStep(f.Roll, gate.New(c))
}

// run carries out steps whose nodes all come back, and describes them and how the roll ends.
func (f *fixture) run(t *testing.T) (text string) {
	for {
		step := f.next()
		switch {
		case step.Await != nil:
			return text + fmt.Sprint("await ", step.Await.ID)
		case step.Blocked != nil:
			return text + fmt.Sprint("blocked ", step.Blocked.ID)
		case step.Stop == nil:
			return text + "done"
		}
		text += fmt.Sprint(step.Stop) + " "
		for _, id := range step.Stop {
			if !step.Verdict.Permits(gatetest.Pod(id)) {
				t.Errorf("the verdict does not cover node %d", id)
			}
			n := f.node(id)
			n.Replace, n.Rejoining, n.Health = false, false, gate.Up
		}
	}
}

func TestOrder(t *testing.T) {
	for _, c := range []struct {
		name  string
		setUp func(*fixture)
		want  string
	}{
		{"voters, brokers, leader", func(*fixture) {}, "[1000] [1002] [0] [1] [2] [3] [4] [5] [1001] done"},
		{"by rack, except brokers that share a partition", func(f *fixture) {
			f.ByRack = true
			f.partitions = append(f.partitions, gatetest.Partition{Replicas: ids{1, 4, 0}, ISR: ids{1, 4, 0}, MinISR: 2})
		}, "[1000] [1002] [0 3] [1] [2 5] [4] [1001] done"},
		{"by rack without racks", func(f *fixture) {
			f.ByRack = true
			for i := range f.Nodes {
				f.Nodes[i].Rack = ""
			}
		}, "[1000] [1002] [0] [1] [2] [3] [4] [5] [1001] done"},
		{"broken pods first and together", func(f *fixture) { f.node(4).Health, f.node(5).Health = gate.Broken, gate.Broken },
			"[4 5] [1000] [1002] [0] [1] [2] [3] [1001] done"},
		{"unready pods before ready ones", func(f *fixture) { f.node(4).Health = gate.Down }, "[4] [1000] [1002] [0] [1] [2] [3] [5] [1001] done"},
		{"a gated leader first", func(f *fixture) { f.node(1001).Health, f.gated = gate.Down, ids{1001} },
			"[1001] [1000] [1002] [0] [1] [2] [3] [4] [5] done"},
		{"a broken current pod stops the roll", func(f *fixture) { *f.node(2) = gate.RollNode{ID: 2, Health: gate.Broken} }, "await 2"},
		{"a stalled roll leaves a restarting container alone", func(f *fixture) {
			*f.node(2) = gate.RollNode{ID: 2, Health: gate.Broken}
			f.node(3).Health, f.node(3).RecentlyReady = gate.Broken, true
		}, "await 2"},
		{"a stalled roll still repairs a pod that stays broken", func(f *fixture) {
			*f.node(2) = gate.RollNode{ID: 2, Health: gate.Broken}
			f.node(3).Health = gate.Broken
		}, "[3] await 2"},
		{"a stalled roll leaves a working node alone that is still rejoining", func(f *fixture) {
			*f.node(2) = gate.RollNode{ID: 2, Health: gate.Broken}
			f.node(3).Rejoining = true
		}, "await 2"},
		{"a rejoining node stops the roll", func(f *fixture) { f.node(2).Replace, f.node(2).Rejoining = false, true }, "await 2"},
		{"a rejoining node does not wait for itself", func(f *fixture) { f.node(2).Rejoining = true },
			"[2] [1000] [1002] [0] [1] [3] [4] [5] [1001] done"},
		{"an advancing startup is not interrupted", func(f *fixture) { f.node(4).Health, f.node(4).Advancing = gate.Down, true }, "await 4"},
		{"nor is it after a disruption, but broken pods are still repaired", func(f *fixture) {
			f.node(4).Health, f.node(4).Advancing, f.node(4).Rejoining = gate.Down, true, true
			f.node(0).Health = gate.Broken
		}, "[0] await 4"},
		{"a pod within minReadySeconds stops the roll", func(f *fixture) { f.node(3).Warming = true }, "await 3"},
		{"blocked nodes are skipped, and the leader still goes last", func(f *fixture) { f.partitions[0].ISR = ids{0, 1} },
			"[1000] [1002] [2] [3] [4] [5] blocked 0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture()
			c.setUp(f)
			if got := f.run(t); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}
