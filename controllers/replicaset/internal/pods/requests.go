package pods

import (
	"context"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
)

// Submit creates the pod, without the operator's default requests if admission rejects it with them. Otherwise a
// LimitRange or quota that admitted a node's previous pod could keep the node down after an operator upgrade.
func (t Template) Submit(ctx context.Context, api *kube.API, node specs.Node, pod *corev1.Pod, options ...client.CreateOption) error {
	bare := pod.DeepCopy()
	err := api.Client.Create(ctx, pod, options...)
	if rejected := apierrors.IsForbidden(err) || apierrors.IsInvalid(err); !rejected || !specs.DropDefaultRequests(t.RS, node, bare) {
		return err
	}
	bareErr := api.Client.Create(ctx, bare, options...)
	if report.IsRejection(bareErr) && strings.Contains(err.Error(), "exceeded quota") {
		return err // The quota rejects the second pod only for its missing requests.
	}
	bare.DeepCopyInto(pod)
	return bareErr
}
