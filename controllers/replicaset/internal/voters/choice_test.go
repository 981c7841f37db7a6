package voters

import (
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestAdoptedVolumesTakeTheMissingOnesForVoters(t *testing.T) {
	rs := &resolved.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{Replicas: 5, Quorum: hwv1alpha1.QuorumSpec{Voters: 3, Mode: hwv1alpha1.QuorumCombined}}}
	snap := observed.Snapshot{RS: rs, Pods: map[int32]*corev1.Pod{}, Volumes: observed.Volumes{Claims: map[int32]observed.Claim{}}}
	for id, zone := range map[int32]string{0: "a", 2: "b", 3: "c"} {
		snap.Pods[id] = &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{corev1.LabelTopologyZone: zone}}}
		snap.Claims[id] = observed.Claim{PersistentVolumeClaim: &corev1.PersistentVolumeClaim{}, Identity: specs.Identity{NodeID: id, Formatted: true, First: id == 0}}
	}
	snap.Nodes, snap.Surplus = snap.Members()
	if got, want := Choose(snap, nil), []int32{0, 1, 4}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestFirstVotersStayWhenBrokersAreAddedBeforeTheQuorumForms(t *testing.T) {
	rs := &resolved.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{Replicas: 5, Quorum: hwv1alpha1.QuorumSpec{Voters: 3, Mode: hwv1alpha1.QuorumCombined}}}
	snap := observed.Snapshot{RS: rs, Pods: map[int32]*corev1.Pod{}, Volumes: observed.Volumes{Claims: map[int32]observed.Claim{}}}
	for id := range int32(3) {
		snap.Pods[id] = &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{corev1.LabelTopologyZone: "a"}}}
		snap.Claims[id] = observed.Claim{PersistentVolumeClaim: &corev1.PersistentVolumeClaim{}, Identity: specs.Identity{NodeID: id, First: true}}
	}
	snap.Nodes, snap.Surplus = snap.Members()
	if got, want := Choose(snap, nil), []int32{0, 1, 2}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestABrokerWhosePodIsDownDoesNotDisplaceRunningVoters(t *testing.T) {
	eligible := map[int32]priority{0: voting, 1: voting, 2: voting, 3: voting, 4: voting}
	if got, want := spread(3, eligible, cluster.Racks{0: "a", 1: "a", 2: "a", 3: "a"}, nil), []int32{0, 1, 2}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAChoiceHoldsWhileItIsCarriedOut(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		count := rapid.SampledFrom([]int{1, 3, 5}).Draw(t, "voters")
		eligible, racks, fresh := map[int32]priority{}, cluster.Racks{}, map[int32]bool{}
		for id := range rapid.Int32Range(int32(count), 9).Draw(t, "brokers") {
			eligible[id] = rapid.SampledFrom([]priority{voting, joining, notVoting}).Draw(t, "priority")
			racks[id] = rapid.SampledFrom([]string{"", "a", "b", "c"}).Draw(t, "rack")
			fresh[id] = rapid.Bool().Draw(t, "fresh")
		}
		want := spread(count, eligible, racks, fresh)
		for _, id := range rapid.Permutation(slices.Sorted(maps.Keys(eligible))).Draw(t, "order") {
			if eligible[id] = notVoting; slices.Contains(want, id) {
				eligible[id] = voting
			}
			if got := spread(count, eligible, racks, fresh); !slices.Equal(got, want) {
				t.Fatalf("%v became %v after the change of broker %d", want, got, id)
			}
		}
	})
}
