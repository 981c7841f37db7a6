package rebalancing

import (
	"testing"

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
