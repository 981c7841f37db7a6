//go:build ignore

package replicaset

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
)

// hibernate stops the pods if the spec asks for it, and sets f.ops.hibernating unless that has to wait. Voters stop
// after the other brokers, whose controlled shutdown needs the quorum.
func (r *Reconciler) hibernate(ctx context.Context, f *facts) error {
	if !f.rs.Spec.Hibernate {
		return nil
	}
	ids := sortedIDs(f.found.pods)
	var all []ident.NodeID
	for _, id := range ids {
		all = append(all, ident.NodeID(id))
	}
	verdict := newView(f).StopAll(all...)
	if verdict.Obstacle() != "" {
		f.problems.skip("spec.hibernate is not applied yet: %s", verdict.Obstacle())
		return nil
	}
	f.ops.hibernating, f.ops.disruptions, f.ops.rollout = true, nil, nil
	if len(ids) == 0 {
		return nil
	}
	f.ops.report(hwv1alpha1.ReasonHibernating, "Hibernating", "stopping nodes %s", listIDs(ids))
	brokers := slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return listensAsVoter(f.found.pods[id]) })
	if len(brokers) > 0 {
		ids = brokers
	}
	for _, id := range ids {
		if pod := f.found.pods[id]; isLive(pod) {
			if err := r.deleteLivingPod(ctx, f, verdict, pod, hwv1alpha1.EventNodeStopping, "spec.hibernate is true"); err != nil {
				return err
			}
		}
	}
	return nil
}

// hibernated reports whether hibernation has stopped all pods.
func (f *facts) hibernated() bool { return f.ops.hibernating && len(f.found.pods) == 0 }

// setHibernated overrides the conditions that describe a running cluster.
func setHibernated(c *report.Conditions) {
	for _, condition := range []string{
		hwv1alpha1.ReplicaSetReady, hwv1alpha1.ReplicaSetQuorumAvailable, hwv1alpha1.ReplicaSetReplicasAvailable,
		hwv1alpha1.ReplicaSetPartitionsInSync, hwv1alpha1.ReplicaSetProgressing,
	} {
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonHibernated, "all pods are stopped; set spec.hibernate to false to start them")
	}
}

// afterHibernation drops the conditions of a hibernated cluster, so that they are not kept while it starts.
func afterHibernation(conditions []metav1.Condition) []metav1.Condition {
	return slices.DeleteFunc(slices.Clone(conditions), func(c metav1.Condition) bool { return c.Reason == hwv1alpha1.ReasonHibernated })
}
