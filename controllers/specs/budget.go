package specs

import (
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/highwater-io/highwater/controllers/resolved"
)

// Budget builds the PodDisruptionBudget over all nodes. It allows one eviction if canSpareOne is true, and none
// otherwise. It counts from the nodes that should exist, so a missing pod uses the budget up.
//
// It uses minAvailable because Kubernetes derives maxUnavailable from the owner's scale, which counts only brokers. The
// selector includes the ReplicaSet's UID, so that few other pods match, and the label that the operator's cache selects,
// so that the operator sees those that do.
func Budget(rs *resolved.ReplicaSet, nodes int, canSpareOne bool) *policyv1.PodDisruptionBudget {
	available := nodes
	if canSpareOne {
		available--
	}
	minAvailable := intstr.FromInt(available)
	policy := policyv1.AlwaysAllow
	selector := AllNodesSelector(rs)
	selector[LabelReplicaSetUID] = string(rs.UID)
	selector[labelManagedBy] = ManagedBy
	return &policyv1.PodDisruptionBudget{
		ObjectMeta: ChildMeta(rs, BudgetName(rs)),
		Spec: policyv1.PodDisruptionBudgetSpec{
			MinAvailable:               &minAvailable,
			Selector:                   &metav1.LabelSelector{MatchLabels: selector},
			UnhealthyPodEvictionPolicy: &policy,
		},
	}
}
