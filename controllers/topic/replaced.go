package topic

import (
	"context"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
)

// clusterReplaced reports whether t has claimed its topic in another cluster than the one whose metadata has been read. A
// new cluster id alone proves nothing: it can change back until the ReplicaSet has started, if the PVCs are restored.
func (o observed) clusterReplaced() bool {
	status := &o.t.Status
	return o.state.Image != nil && status.Origin != "" && status.ClusterID != "" && status.ClusterID != o.clusterID
}

// startOver deletes the Partitions, which describe the replaced cluster, and then drops the claim from o.t. The Topic
// continues as a new one, so it adopts a topic that exists. It returns 0 once it is done.
func (r *Reconciler) startOver(ctx context.Context, o *observed) (again time.Duration, err error) {
	if again, err := r.deleteChildren(ctx, *o); err != nil || again > 0 {
		return again, err
	}
	t := o.t
	if t.Status.TopicID != "" {
		event := ownership.ClusterReplacedEvent(o.set.Name, t.EffectiveTopic(), t.Status.ClusterID, o.clusterID)
		if err := r.Events.Write(ctx, hwv1alpha1.KindTopic, t, event); err != nil {
			return 0, err
		}
	}
	o.children, o.duplicates = nil, nil
	fresh := hwv1alpha1.TopicStatus{ObservedGeneration: t.Status.ObservedGeneration, Conditions: t.Status.Conditions}
	// A cluster that was restored from the replaced one has the same topic, so spec.restore stays without effect.
	if t.Status.TopicID != "" && !o.vanished() && restoreCompleted(t) {
		fresh.Restore = t.Status.Restore
	}
	t.Status = fresh
	return 0, nil
}
