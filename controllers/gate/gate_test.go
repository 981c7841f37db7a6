package gate_test

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/pkg/ident"
)

type (
	ids       = gatetest.IDs
	partition = gatetest.Partition
	edit      func(*gate.Cluster)
)

var (
	brokers = ids{0, 1, 2, 3, 4}
	voters  = ids{1000, 1001, 1002}
	full    = partition{Replicas: ids{0, 1, 2}, ISR: ids{0, 1, 2}, MinISR: 2}
)

func node(id ident.NodeID, change func(*gate.Node)) edit {
	return func(c *gate.Cluster) {
		n := c.Nodes[id]
		change(&n)
		c.Nodes[id] = n
	}
}

func health(id ident.NodeID, h gate.Health) edit {
	return node(id, func(n *gate.Node) { n.Health = h })
}
func gated(id ident.NodeID) edit {
	return node(id, func(n *gate.Node) { n.Health, n.Gated = gate.Down, true })
}
func deleted(id ident.NodeID) edit  { return node(id, func(n *gate.Node) { n.VolumeDeleted = true }) }
func accepted(id ident.NodeID) edit { return node(id, func(n *gate.Node) { n.LossAccepted = true }) }
func noMetadata(c *gate.Cluster)    { c.Image, c.Voters = nil, nil }
func voterSet(n, wanted int) edit {
	return func(c *gate.Cluster) { c.Voters, c.WantedVoters = c.Voters[:n], wanted }
}

func TestStop(t *testing.T) {
	withISR := func(isr ...ident.NodeID) partition { return partition{Replicas: ids{0, 1, 2}, ISR: isr, MinISR: 2} }
	single := partition{Replicas: ids{0}, ISR: ids{0}}
	for _, c := range []struct {
		name      string
		partition partition
		edits     []edit
		stop      ids
		obstacle  string
	}{
		{"full ISR", full, nil, ids{0}, ""},
		{"a ready broker does not hand over to a gated one", full, []edit{gated(1)}, ids{0}, "t0-0"},
		{"a gated broker hands over to gated ones", full, []edit{gated(0), gated(1), gated(2)}, ids{0}, ""},
		{"gated brokers keep min ISR", full, []edit{gated(0), gated(1), gated(2)}, ids{0, 1}, "t0-0"},
		{"at min ISR", withISR(0, 1), nil, ids{0}, "partition t0-0 would have 1 in-sync replicas and needs 2"},
		{"outside the ISR, at min ISR", withISR(0, 1), nil, ids{2}, ""},
		{"outside the ISR, below min ISR", withISR(0), nil, ids{1}, ""},
		{"last ISR member", withISR(0), nil, ids{0}, "t0-0"},
		{"unrelated partition below min ISR", withISR(0), nil, ids{4}, ""},
		{"ISR member whose pod is down", full, []edit{health(1, gate.Down)}, ids{0}, "t0-0"},
		{"corrupt ISR member", partition{Replicas: ids{0, 1, 2}, ISR: ids{0, 1, 2}, Corrupt: ids{2}, MinISR: 2}, nil, ids{0}, "t0-0"},
		{"unmanaged ISR member", partition{Replicas: ids{0, 1, 77}, ISR: ids{0, 1, 77}, MinISR: 2}, nil, ids{0}, ""},
		{"default min ISR", partition{Replicas: ids{0, 1, 2}, ISR: ids{0, 1}}, []edit{func(c *gate.Cluster) { c.DefaultMinISR = 2 }}, ids{0}, "needs 2"},
		{"two replicas together", full, nil, ids{0, 1}, "t0-0"},
		{"two brokers that share nothing", full, nil, ids{0, 3}, ""},

		{"replication factor 1", single, nil, ids{0}, ""},
		{"factor equals min ISR", partition{Replicas: ids{0, 1}, ISR: ids{0, 1}, MinISR: 2}, nil, ids{0}, ""},
		{"factor equals min ISR, one down", partition{Replicas: ids{0, 1}, ISR: ids{0}, MinISR: 2}, nil, ids{0}, "needs 1"},

		{"reassignment with spare replicas", partition{Replicas: ids{0, 1, 3, 2}, ISR: ids{0, 1, 2}, Adding: ids{3}, Removing: ids{2}, MinISR: 2}, nil, ids{0}, ""},
		{"reassignment that may complete first", partition{Replicas: ids{3, 4, 0, 1, 2}, ISR: ids{0, 1, 2, 3}, Adding: ids{3, 4}, Removing: ids{0, 1, 2}, MinISR: 1},
			nil, ids{3, 4}, "after its reassignment"},

		{"voter", full, nil, ids{1000}, ""},
		{"two voters", full, nil, ids{1000, 1001}, "needs 2"},
		{"other voter behind", full, []edit{func(c *gate.Cluster) { c.Voters[2].CaughtUp = false }}, ids{1000}, "voter 1002 is down or behind"},
		{"other voter's pod down", full, []edit{health(1001, gate.Down)}, ids{1000}, "voter 1001 is down or behind"},
		{"the voter that is behind", full, []edit{func(c *gate.Cluster) { c.Voters[2].CaughtUp = false }}, ids{1002}, ""},
		{"only voter", full, []edit{voterSet(1, 1)}, ids{1000}, ""},
		{"only voter of a growing quorum", full, []edit{voterSet(1, 3)}, ids{1000}, "needs 1"},
		{"one of two voters", full, []edit{voterSet(2, 1)}, ids{1000}, "needs 2"},
		{"voter change in flight", full, []edit{func(c *gate.Cluster) { c.ChangingVoters = ids{1000, 1001, 1002, 3} }}, ids{3}, "voter set"},

		{"no metadata", full, []edit{noMetadata}, ids{0}, "no current metadata"},
		{"broken without metadata", full, []edit{noMetadata, health(0, gate.Broken), health(1000, gate.Broken)}, ids{0, 1000}, ""},
		{"broken at min ISR", withISR(0, 1), []edit{health(0, gate.Broken)}, ids{0}, ""},

		{"deleted volume", full, []edit{deleted(0)}, ids{0}, ""},
		{"all volumes deleted", full, []edit{deleted(0), deleted(1), deleted(2)}, ids{0}, ""},
		{"deleted only copy", single, []edit{deleted(0)}, ids{0}, "only available in-sync copy of partition t0-0"},
		{"deleted volume that is about to get the only copy", partition{Replicas: ids{0, 1}, ISR: ids{1}, Adding: ids{0}, Removing: ids{1}},
			[]edit{deleted(0)}, ids{0}, "only available"},
		{"deleted volume that is about to keep the only copy", partition{Replicas: ids{0, 1}, ISR: ids{0, 1}, Removing: ids{1}},
			[]edit{deleted(0)}, ids{0}, "only available"},
		{"deleted volume of a broken reassignment target", partition{Replicas: ids{0, 1}, ISR: ids{1}, Adding: ids{0}, Removing: ids{1}},
			[]edit{deleted(0), health(0, gate.Broken)}, ids{0}, ""},
		{"deleted only copy, broken", single, []edit{deleted(0), health(0, gate.Broken)}, ids{0}, "only available"},
		{"deleted only copy, accepted", single, []edit{deleted(0), accepted(0)}, ids{0}, ""},
		{"deleted volume, broken, no metadata", full, []edit{noMetadata, deleted(0), health(0, gate.Broken)}, ids{0}, "no current metadata"},
		{"deleted last known leader", partition{Replicas: ids{0, 1, 2}, ELR: ids{1}, LastKnown: ids{0}, MinISR: 2},
			[]edit{deleted(0), health(0, gate.Broken)}, ids{0}, "only available"},
		{"deleted stale replica of an offline partition", partition{Replicas: ids{0, 1, 2}, ELR: ids{1}, LastKnown: ids{1}, MinISR: 2},
			[]edit{deleted(0)}, ids{0}, ""},
		{"deleted volume of the only voter", full, []edit{voterSet(1, 1), deleted(1000)}, ids{1000}, "without the volume of voter 1000"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := gatetest.Cluster(brokers, voters, c.partition)
			for _, edit := range c.edits {
				edit(&cluster)
			}
			v := gate.New(cluster).Stop(c.stop...)
			if v.Allowed() != (c.obstacle == "") || !strings.Contains(v.Obstacle(), c.obstacle) {
				t.Errorf("allowed %v with obstacle %q, want obstacle %q", v.Allowed(), v.Obstacle(), c.obstacle)
			}
		})
	}
}

func TestVerdictCoversOnlyItsPods(t *testing.T) {
	g := gate.New(gatetest.Cluster(brokers, voters, full))
	if v := g.Stop(0); !v.Permits(gatetest.Pod(0)) || v.Permits(gatetest.Pod(1)) {
		t.Errorf("the verdict for node 0 is %+v", v)
	}
	for _, v := range []gate.Verdict{{}, g.Stop(0, 1), g.Stop(99)} {
		if v.Permits(gatetest.Pod(0)) || v.Permits("") {
			t.Errorf("%+v permits a deletion", v)
		}
	}
}

func TestStopAllProtectsOnlyDeletedVolumes(t *testing.T) {
	c := gatetest.Cluster(brokers, voters, full)
	if v := gate.New(c).StopAll(0, 1, 2, 1000); !v.Permits(gatetest.Pod(1000)) {
		t.Errorf("denied: %s", v.Obstacle())
	}
	deleted(2)(&c)
	if v := gate.New(c).StopAll(0, 1, 2); v.Allowed() {
		t.Error("allowed although a volume would be destroyed")
	}
}

func TestOutagesNameWhatCannotTolerateALoss(t *testing.T) {
	c := gatetest.Cluster(brokers, ids{0}, full, partition{Replicas: ids{0, 3}, ISR: ids{0, 3}, MinISR: 2})
	g := gate.New(c)
	if got := g.Outages(0); len(got) != 2 || !strings.Contains(got[0], "no other voter") || !strings.Contains(got[1], "to partition t1-0 stop") {
		t.Errorf("outages of node 0: %q", got)
	}
	if got := g.Outages(1); len(got) != 0 {
		t.Errorf("outages of node 1: %q", got)
	}
}

func TestARetiredVolumeLeavesMinISRIntactReplicas(t *testing.T) {
	replicas := ids{0, 1, 2}
	for name, c := range map[string]struct {
		partition partition
		obstacle  string
	}{
		"running":                  {full, ""},
		"stopped":                  {partition{Replicas: replicas, ISR: ids{1, 2}, MinISR: 2}, ""},
		"the others are corrupt":   {partition{Replicas: replicas, ISR: ids{1, 2}, Corrupt: ids{1, 2}}, "t0-0 has 0 intact"},
		"another has left the ISR": {partition{Replicas: replicas, ISR: ids{1}, ELR: ids{0}, MinISR: 2}, "t0-0 has 1 intact"},
		"no leader":                {partition{Replicas: ids{0, 77}, ELR: ids{77}}, "t0-0 has 0 intact"},
		"the only copy":            {partition{Replicas: ids{0}, ELR: ids{0}}, "only available in-sync copy"},
	} {
		got := gate.New(gatetest.Cluster(brokers, voters, c.partition)).Retire(0)
		if (got == "") != (c.obstacle == "") || !strings.Contains(got, c.obstacle) {
			t.Errorf("%s: got the obstacle %q, want %q", name, got, c.obstacle)
		}
	}
}

func subset(t *rapid.T, of ids, label string) ids {
	return slices.DeleteFunc(slices.Clone(of), func(ident.NodeID) bool { return rapid.IntRange(0, 3).Draw(t, label) == 0 })
}

// TestAllowedStopsKeepMinISRAndQuorum stops nodes for as long as the gate allows it, without updating the metadata, as
// if it lagged. It checks the result against the nodes that are really left.
func TestAllowedStopsKeepMinISRAndQuorum(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var partitions []partition
		for range rapid.IntRange(1, 4).Draw(t, "partitions") {
			replicas := rapid.Permutation(brokers).Draw(t, "order")[:rapid.IntRange(1, 5).Draw(t, "factor")]
			partitions = append(partitions, partition{Replicas: replicas, ISR: subset(t, replicas, "out"), MinISR: rapid.IntRange(1, 4).Draw(t, "min ISR")})
		}
		voterIDs := rapid.SampledFrom([]ids{voters, {0, 1, 2}, brokers}).Draw(t, "voters")
		c := gatetest.Cluster(brokers, voterIDs, partitions...)
		for _, id := range brokers {
			node(id, func(n *gate.Node) { n.VolumeDeleted = rapid.Bool().Draw(t, "volume deleted") })(&c)
		}
		var stopped ids
		for range 6 {
			group := rapid.SliceOfNDistinct(rapid.SampledFrom(slices.Concat(brokers, voterIDs)), 1, 2, rapid.ID).Draw(t, "group")
			if !gate.New(c).Stop(group...).Allowed() {
				continue
			}
			for _, id := range group {
				stopped = append(stopped, id)
				health(id, gate.Down)(&c)
			}
		}
		left := func(of ids) int {
			return len(slices.DeleteFunc(slices.Clone(of), func(id ident.NodeID) bool { return slices.Contains(stopped, id) }))
		}
		if left(voterIDs) <= len(voterIDs)/2 {
			t.Fatalf("stopping %v leaves no majority of %v", stopped, voterIDs)
		}
		for _, p := range partitions {
			switch after := left(p.ISR); {
			case after == len(p.ISR):
			case len(p.Replicas) > p.MinISR && after < p.MinISR, after < len(p.Replicas)-1 && after < p.MinISR:
				t.Fatalf("stopping %v leaves %d in sync of %+v", stopped, after, p)
			case after == 0 && c.Nodes[p.ISR[0]].VolumeDeleted:
				t.Fatalf("stopping %v destroys the only copy of %+v", stopped, p)
			}
		}
	})
}

func TestEveryNodeOfAHealthyClusterMayStop(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		replicas := rapid.Permutation(brokers).Draw(t, "order")[:rapid.IntRange(1, 5).Draw(t, "factor")]
		p := partition{Replicas: replicas, ISR: replicas, MinISR: rapid.IntRange(1, 6).Draw(t, "min ISR")}
		c := gatetest.Cluster(brokers, rapid.SampledFrom([]ids{{1000}, {0}, voters, brokers}).Draw(t, "voters"), p)
		for id := range c.Nodes {
			if v := gate.New(c).Stop(id); !v.Allowed() {
				t.Fatalf("node %d: %s", id, v.Obstacle())
			}
		}
	})
}
