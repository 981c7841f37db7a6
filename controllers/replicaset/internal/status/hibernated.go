package status

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// hibernated reports whether hibernation has stopped all pods.
func (in Input) hibernated() bool { return in.Hibernating && len(in.Pods) == 0 }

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
