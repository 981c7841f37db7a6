//go:build ignore

package replicaset

import (
	"context"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// submitPod creates the pod, without the operator's default requests if admission rejects it with them. Otherwise a
// LimitRange or quota that admitted a node's previous pod could keep the node down after an operator upgrade.
func (r *Reconciler) submitPod(ctx context.Context, rs *hwv1alpha1.ReplicaSet, node specs.Node, pod *corev1.Pod, options ...client.CreateOption) error {
	bare := pod.DeepCopy()
	err := r.Client.Create(ctx, pod, options...)
	if rejected := apierrors.IsForbidden(err) || apierrors.IsInvalid(err); !rejected || !specs.DropDefaultRequests(rs, node, bare) {
		return err
	}
	bareErr := r.Client.Create(ctx, bare, options...)
	if isRejection(bareErr) && strings.Contains(err.Error(), "exceeded quota") {
		return err // The quota rejects the second pod only for its missing requests.
	}
	bare.DeepCopyInto(pod)
	return bareErr
}
