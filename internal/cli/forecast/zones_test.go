package forecast

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
)

// rackWithClients maps one range to each zone.
func rackWithClients(topologyKey string, zones ...string) *hwv1alpha1.RackSpec {
	var entries []hwv1alpha1.ClientZone
	for i, zone := range zones {
		entries = append(entries, hwv1alpha1.ClientZone{CIDR: fmt.Sprintf("10.%d.0.0/16", i), Zone: zone})
	}
	return &hwv1alpha1.RackSpec{TopologyKey: topologyKey, ClientZones: &entries}
}

// startInRacks restarts broker i in racks[i].
func (f *fixture) startInRacks(racks ...string) {
	f.Helper()
	rs := f.last.replicaSet()
	for id, rack := range racks {
		volume, _ := specs.ClaimIdentity(rs, get[*corev1.PersistentVolumeClaim](f.last.api.store, specs.ClaimName(rs, int32(id))))
		f.equal(nil, f.last.kafka.start(omission.InForce(rs), specs.Nodes(omission.InForce(rs))[id], volume, rack))
		f.last.kafka.replicate()
	}
}

func TestAPlanWarnsOfClientZonesWithoutBrokers(t *testing.T) {
	warning := func(zone, racks string) string {
		return `zone "` + zone + `" of spec.rack.clientZones is none of the brokers' racks (` + racks + "), so all traffic of its clients crosses zones"
	}
	for name, c := range map[string]struct {
		before, after []string
		replicas      int32
		want          []string
	}{
		"zones with brokers":     {nil, []string{"a", "c"}, 4, nil},
		"mistyped zones":         {nil, []string{"a", "x", "B", "x"}, 4, []string{warning("B", "a, b, c"), warning("x", "a, b, c")}},
		"edited range":           {[]string{"a"}, []string{"x"}, 4, []string{warning("x", "a, b, c")}},
		"unchanged range":        {[]string{"x"}, []string{"x", "a"}, 4, nil},
		"zone keeps a broker":    {[]string{"a", "c"}, []string{"a", "c"}, 3, nil},
		"zone loses its brokers": {[]string{"a", "c"}, []string{"a", "c"}, 2, []string{warning("c", "a, b")}},
		"added broker":           {nil, []string{"d"}, 5, []string{warning("d", "a, b, c") + " unless a new broker runs there"}},
	} {
		t.Run(name, func(t *testing.T) {
			rs := newReplicaSet(4)
			rs.Spec.Rack = rackWithClients("zone", c.before...)
			f := newFixture(t, rs)
			f.startInRacks("b", "a", "c", "a")
			plan := f.plan(f.spec(func(s *spec) { s.Rack, s.Replicas = rackWithClients("zone", c.after...), c.replicas }))
			var got []string
			for _, notice := range plan.Warnings {
				if notice.Reason == ZoneWithoutBrokers {
					got = append(got, notice.Message)
				}
			}
			f.equal(c.want, got)
			f.equal([]Notice{}, plan.Blockers)
		})
	}
}

func TestAPlanWarnsOfTheZoneOfARemovedBroker(t *testing.T) {
	rs := newReplicaSet(3)
	rs.Spec.Rack = rackWithClients("zone", "a", "b", "c")
	f := newFixture(t, rs)
	f.startInRacks("a", "b", "c")
	f.equal([]Notice{{
		Object: "ReplicaSet/logs", Reason: ZoneWithoutBrokers,
		Message: `zone "a" of spec.rack.clientZones is none of the brokers' racks (b, c), so all traffic of its clients crosses zones ` +
			"unless a new broker runs there",
	}}, f.plan(f.spec(func(s *spec) { s.RemovedBrokers = &[]int32{0} })).Warnings)
}

func TestAPlanAssumesClientZonesIfTheRacksAreUnknown(t *testing.T) {
	const assumption = "the zones of spec.rack.clientZones match the brokers' values of the label zone, which are unknown"
	for name, c := range map[string]struct {
		before *hwv1alpha1.RackSpec
		racks  []string
	}{
		"racks turned on":       {nil, nil},
		"brokers without racks": {rackWithClients("zone"), nil},
		"other topology key":    {rackWithClients("region", "a"), []string{"a", "b", "c"}},
	} {
		t.Run(name, func(t *testing.T) {
			rs := newReplicaSet(3)
			rs.Spec.Rack = c.before
			f := newFixture(t, rs)
			f.startInRacks(c.racks...)
			plan := f.plan(f.spec(func(s *spec) { s.Rack = rackWithClients("zone", "x") }))
			f.equal([]Notice{}, plan.Warnings)
			f.equal(true, slices.Contains(plan.Assumptions, assumption))
		})
	}
}
