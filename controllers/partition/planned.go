package partition

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// +kubebuilder:rbac:groups="",resources=pods;persistentvolumeclaims,verbs=get;list;watch

// restarting returns the brokers whose pods are being replaced on purpose. An eviction can shrink the ISR before the
// ReplicaSet's status records it, so the pods of the in-sync replicas are checked as well.
func (r *Reconciler) restarting(ctx context.Context, set *resolved.ReplicaSet, p *hwv1alpha1.Partition) (ids []int32) {
	for _, d := range set.Status.Disruptions {
		ids = append(ids, d.NodeID)
	}
	for _, id := range p.Status.ISR {
		var pod corev1.Pod
		key := client.ObjectKey{Namespace: set.Namespace, Name: specs.PodName(set, id)}
		if set.Spec.Hibernate || r.Client.Get(ctx, key, &pod, client.UnsafeDisableDeepCopy) == nil && !pod.DeletionTimestamp.IsZero() {
			ids = append(ids, id)
		}
	}
	return ids
}
