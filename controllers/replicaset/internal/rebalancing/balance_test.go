package rebalancing

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestBalanceCheckFollowsItsInput(t *testing.T) {
	snap := fixture.Healthy()
	var check BalanceCheck
	expect := func(step string, uneven bool) {
		t.Helper()
		if got := check.Imbalance(snap); (got != "") != uneven {
			t.Errorf("%s: imbalance %q", step, got)
		}
	}
	place := func(broker func(index int32) ident.NodeID) {
		for index := range int32(9) {
			replicas := []ident.NodeID{broker(index)}
			fixture.Commit(&snap, &metadata.PartitionRecord{
				TopicID: ident.UUID{5}, PartitionID: 1 + index, Replicas: replicas, ISR: replicas, Leader: replicas[0], Directories: make([]ident.UUID, 1),
			})
		}
	}
	place(func(index int32) ident.NodeID { return ident.NodeID(index % 3) })
	expect("spread", false)
	place(func(int32) ident.NodeID { return 0 })
	expect("on one broker", true)
	expect("unchanged", true)
	snap.Pinned = map[observed.TopicIndex]*hwv1alpha1.Partition{}
	for index := range int32(10) {
		snap.Pinned[observed.TopicIndex{Topic: "t", Index: index}] = &hwv1alpha1.Partition{}
	}
	expect("pinned", false)
}

func TestASmallFailoverMissIsReportedFromAScaleDownUntilItIsRepaired(t *testing.T) {
	snap := fixture.Healthy()
	var check BalanceCheck
	expect := func(step string, uneven bool) {
		t.Helper()
		if got := check.Imbalance(snap); (got != "") != uneven {
			t.Errorf("%s: imbalance %q", step, got)
		}
	}
	assign := func(index int32, replicas ...ident.NodeID) {
		fixture.Commit(&snap, &metadata.PartitionRecord{
			TopicID: ident.UUID{5}, PartitionID: index, Replicas: replicas, ISR: replicas, Leader: replicas[0], Directories: make([]ident.UUID, len(replicas)),
		})
	}
	// Each broker leads 3 partitions. The follower of the first n is the next broker, and that of the others the previous.
	ring := func(n int32) {
		for index := range int32(9) {
			assign(index, ident.NodeID(index%3), ident.NodeID((index+1+min(index/3/n, 1))%3))
		}
	}
	ring(3)
	expect("without a scale-down", false)
	snap.Surplus = []int32{3}
	assign(0, 0, 1, 3)
	expect("during the evacuation", false)
	ring(3)
	expect("evacuated", true)
	snap.Surplus = nil
	assign(9, 0)
	expect("another partition after the scale-down", true)
	check = BalanceCheck{}
	snap.RS.Status.Conditions = []metav1.Condition{{Type: hwv1alpha1.ReplicaSetBalanced, Status: metav1.ConditionFalse}}
	expect("operator restarted", true)
	ring(2)
	expect("repaired", false)
	ring(3)
	expect("missed again", false)
}
