package forecast

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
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
		f.equal(nil, f.last.kafka.start(rs, specs.Nodes(rs)[id], volume, rack))
		f.last.kafka.replicate()
	}
}

func TestAPlanWarnsOfClientZonesWithoutBrokers(t *testing.T) {
	racks := []string{"b", "a", "a"}
	for name, c := range map[string]struct {
		racks         []string
		before, after *hwv1alpha1.RackSpec
		unmatched     string
	}{
		"zones with brokers":     {racks, rackWithClients("zone"), rackWithClients("zone", "a", "b"), ""},
		"mistyped zones":         {racks, rackWithClients("zone"), rackWithClients("zone", "a", "x", "B", "x"), "B or x"},
		"edited range":           {racks, rackWithClients("zone", "a"), rackWithClients("zone", "x"), "x"},
		"unchanged range":        {racks, rackWithClients("zone", "x"), rackWithClients("zone", "x", "a"), ""},
		"new range in that zone": {racks, rackWithClients("zone", "x"), rackWithClients("zone", "x", "x"), "x"},
		"other topology key":     {racks, rackWithClients("zone"), rackWithClients("region", "x"), ""},
		"racks turned on":        {nil, nil, rackWithClients("zone", "x"), ""},
		"brokers without racks":  {nil, rackWithClients("zone"), rackWithClients("zone", "x"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			rs := newReplicaSet(3)
			rs.Spec.Rack = c.before
			f := newFixture(t, rs)
			f.startInRacks(c.racks...)
			plan := f.plan(f.spec(func(s *spec) { s.Rack = c.after }))
			want := []Notice{}
			if c.unmatched != "" {
				want = append(want, Notice{
					Object: "ReplicaSet/logs", Reason: ZoneWithoutBrokers,
					Message: "no broker runs in " + c.unmatched + ", so all traffic of the clients there crosses zones; " +
						"compare spec.rack.clientZones with the brokers' racks: a, b",
				})
			}
			f.equal(want, plan.Warnings)
			f.equal([]Notice{}, plan.Blockers)
		})
	}
}
