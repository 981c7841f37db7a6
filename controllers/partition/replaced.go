package partition

import (
	"context"
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
	"github.com/highwater-io/highwater/controllers/report"
)

// replaced reports whether a status describes another cluster than the one whose metadata has been read. A new cluster
// id alone proves nothing: it can change back until the ReplicaSet has started, if the PVCs are restored.
func (f *facts) replaced(clusterID string) bool {
	return f.state.Image != nil && clusterID != "" && clusterID != f.clusterID
}

// reportReplaced keeps a Partition of a replaced cluster from staying Ready while its Topic cannot delete it. The status
// keeps that cluster's id, and its conditions become Unknown.
func (r *Reconciler) reportReplaced(ctx context.Context, f facts, siblings []hwv1alpha1.Partition) error {
	if !f.replaced(f.p.Status.ClusterID) {
		return nil
	}
	f.awaitsRecreation = fmt.Sprintf("the ReplicaSet now runs cluster %s instead of %s; the Topic is recreating this Partition", f.clusterID, f.p.Status.ClusterID)
	f.state, f.told, f.clusterID = cluster.State{}, cluster.NewFactBook(), f.p.Status.ClusterID
	f.unasked = true
	f.judge(siblings, true)
	_, err := r.tell(ctx, &f)
	return err
}

// forgetReplacedCluster clears, in memory, the status of f.p and its siblings where it describes a replaced cluster. They
// then create or adopt the topic as new Partitions do, in one request. A Retain that they inherited stays.
func (f *facts) forgetReplacedCluster(siblings []hwv1alpha1.Partition) (events []report.Event) {
	if before := &f.p.Status; before.TopicID != "" && f.p.OwningTopic() == nil && f.replaced(before.ClusterID) {
		events = append(events, ownership.ClusterReplacedEvent(f.p.Spec.ReplicaSetRef.Name, f.p.EffectiveTopic(), before.ClusterID, f.clusterID))
	}
	if f.state.Image == nil && f.p.Status.Origin != "" && f.otherCluster() {
		f.clusterID = f.p.Status.ClusterID // The status must keep it until replaced can compare it.
	}
	forget := func(status *hwv1alpha1.PartitionStatus) {
		if status.Origin == "" || !f.replaced(status.ClusterID) {
			return
		}
		cleared := hwv1alpha1.PartitionStatus{ObservedGeneration: status.ObservedGeneration}
		if status.InheritedDeletionPolicy == hwv1alpha1.DeletionRetain {
			cleared.InheritedDeletionPolicy = hwv1alpha1.DeletionRetain
		}
		*status = cleared
	}
	forget(&f.p.Status)
	for i := range siblings {
		forget(&siblings[i].Status)
	}
	return events
}
