package forecast

import (
	"errors"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
)

func (f *fixture) brokers(replicas int32, removed ...int32) *hwv1alpha1.ReplicaSet {
	return f.spec(func(s *spec) { s.Replicas, s.RemovedBrokers = replicas, &removed })
}

// newFixtureInRacks returns a cluster with a broker in each of the racks.
func newFixtureInRacks(t *testing.T, quorum hwv1alpha1.QuorumSpec, racks ...string) *fixture {
	t.Helper()
	rs := newReplicaSet(int32(len(racks)))
	rs.Spec.Quorum, rs.Spec.Rack = quorum, &hwv1alpha1.RackSpec{TopologyKey: "zone"}
	f := newFixture(t, rs)
	for id, rack := range racks {
		volume, _ := specs.ClaimIdentity(rs, get[*corev1.PersistentVolumeClaim](f.last.api.store, specs.ClaimName(rs, int32(id))))
		f.equal(nil, f.last.kafka.start(omission.InForce(rs), specs.Nodes(omission.InForce(rs))[id], volume, rack))
	}
	return f
}

func TestAChosenBrokerIsEmptiedBeforeItIsRemoved(t *testing.T) {
	rs := newReplicaSet(4)
	rs.Spec.Storage.Retention = new(hwv1alpha1.VolumesDelete)
	f := newFixture(t, rs, partitions("orders", 8, 3)...)
	plan := f.plan(f.brokers(3, 1))
	f.expect(plan,
		"1 Reassign 6 partitions: to empty broker 1",
		"2 RemovePod logs-1: broker 1 has no replicas and is no longer in the spec",
		"3 DeletePVC data-logs-1: its data is destroyed")
	for _, move := range plan.Moves {
		f.equal([]int32{0, 2, 3}, slices.Sorted(slices.Values(move.To)))
	}

	f.apply(f.brokers(3, 1))
	f.expect(f.plan(f.brokers(4, 1)), "1 CreatePVC data-logs-4: 1Gi", "1 AddPod logs-4: broker")
	f.expect(f.plan(f.brokers(4)), "1 CreatePVC data-logs-1: 1Gi", "1 AddPod logs-1: broker")
}

func TestAReplacementReceivesTheReplicasAndOutlastsAnOldManifest(t *testing.T) {
	f := newFixture(t, newReplicaSet(4), partitions("orders", 8, 2)...)
	plan := f.plan(f.brokers(4, 0))
	f.equal(4, len(plan.Moves))
	for _, move := range plan.Moves {
		f.equal(true, slices.Contains(move.To, 4))
	}

	f.apply(f.brokers(4, 0))
	f.expect(f.plan(f.brokers(4)), "blocked ReplicaSet/logs OmissionHeld: "+
		"spec.removedBrokers was [0] and stays in force; restore it, or write [4] to confirm that the operator removes the brokers [4] instead")
	plan = f.plan(f.brokers(4, 4))
	f.equal([][]string{{"logs-0"}, {"logs-4"}}, [][]string{plan.Targets(AddPod), plan.Targets(RemovePod)})

	f.apply(f.spec(func(s *spec) { s.RemovedBrokers, s.Hibernate = nil, true }))
	f.equal([]string{"logs-1", "logs-2", "logs-3", "logs-4", "logs-1000", "logs-1001", "logs-1002"},
		f.plan(f.spec(func(s *spec) { s.Hibernate = false })).Targets(AddPod))
}

func TestAVoterLeavesAfterItsSuccessorHasJoined(t *testing.T) {
	rs := newReplicaSet(4)
	rs.Spec.Quorum.Mode = hwv1alpha1.QuorumCombined
	f := newFixture(t, rs, partitions("orders", 4, 3)...)
	f.expect(f.plan(f.brokers(3, 0)),
		"1 UpdateConfigMap logs-nodes: the nodes' configuration",
		"2 RestartPod logs-3: spec.removedBrokers changed",
		"2 Reassign 3 partitions: to empty broker 0",
		"3 AddVoter 3: the quorum then has 4 voters",
		"4 RemoveVoter 0: the quorum then has 3 voters",
		"5 RemovePod logs-0: broker 0 has no replicas and is no longer in the spec")

	f.apply(f.brokers(3))
	f.reject = func(o client.Object) error {
		if _, isClaim := o.(*corev1.PersistentVolumeClaim); isClaim {
			return apierrors.NewForbidden(corev1.Resource("persistentvolumeclaims"), o.GetName(), errors.New("exceeded quota"))
		}
		return nil
	}
	plan := f.plan(f.brokers(3, 0, 3))
	f.equal([]any{1, 0, 0}, []any{len(plan.Blockers), len(plan.Targets(RemoveVoter)), len(plan.Moves)})
}

func TestANewClusterSkipsRemovedIDs(t *testing.T) {
	rs := newReplicaSet(4)
	rs.Spec.Quorum.Mode, rs.Spec.RemovedBrokers = hwv1alpha1.QuorumCombined, &[]int32{0, 2}
	f := &fixture{TB: t}
	plan := f.plan(rs)
	f.equal([][]string{{"logs-1", "logs-3", "logs-4", "logs-5"}, nil}, [][]string{plan.Targets(AddPod), plan.Targets(AddVoter)})
	f.apply(rs)
	f.equal([]int32{1, 3, 4}, f.last.replicaSet().Status.Quorum.Voters)
}

func TestARemovalThatCannotWorkGivesTheCause(t *testing.T) {
	const blocked = "blocked ReplicaSet/logs ScaleDownBlocked: "
	rs := newReplicaSet(3)
	rs.Spec.Defaults.ReplicationFactor = new(int32(2)) // The nodes' configuration then stays the same.
	f := newFixture(t, rs, append(partitions("orders", 3, 3), pinned("audit", 0))...)
	f.expect(f.plan(f.brokers(2, 0)), blocked+
		"broker 0 stays because spec.assignment of Partition audit includes it; change that, or set replicas to 3 and drop 0 from removedBrokers")
	f.expect(f.plan(f.brokers(2, 1)), blocked+"broker 1 stays because partition orders-0 has replication factor 3 and no broker replaces it "+
		"(raise replicas to add one); change that, or set replicas to 3 and drop 1 from removedBrokers")
}

func TestRetiringARackIsALossAndTheLastButOneStays(t *testing.T) {
	f := newFixtureInRacks(t, hwv1alpha1.QuorumSpec{Voters: 3, Mode: hwv1alpha1.QuorumDedicated}, "a", "b", "c", "a", "a")
	f.apply(partitions("orders", 3, 3)...)
	f.equal(0, len(f.plan(f.brokers(4, 0)).Losses))
	f.equal([]Notice{{
		Object: "Partition/orders-0", Reason: DurabilityLowered, Message: "the number of racks that hold topic orders falls from 3 to 2 in 3 partitions",
	}}, f.plan(f.brokers(4, 1)).Losses)

	f.apply(f.brokers(4, 1))
	f.expect(f.plan(f.brokers(3, 1, 2)), "blocked ReplicaSet/logs ScaleDownBlocked: broker 2 stays because all remaining brokers are in rack a "+
		"(add one in another rack, or set rack.enabled to false); change that, or set replicas to 4 and drop 2 from removedBrokers")
}

func TestALargeBrokersReplicasAllGoToItsReplacement(t *testing.T) {
	f := newFixture(t, newReplicaSet(3), newTopic("events", 330, 1))
	plan := f.plan(f.brokers(3, 2))
	f.equal(110, len(plan.Moves))
	for _, move := range plan.Moves {
		f.equal([]int32{3}, move.To)
	}
}
