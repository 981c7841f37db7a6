package listeners

import (
	"context"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// +kubebuilder:rbac:groups=networking.k8s.io,resources=networkpolicies,verbs=get;list;watch;create;update;delete

// reconcileNetworkPolicy maintains the NetworkPolicy while the spec asks for one. The rule of a listener that is changed
// or removed stays until no pod serves its earlier form, and a new policy has one while that change waits.
func reconcileNetworkPolicy(ctx context.Context, api *kube.API, snap, provided observed.Snapshot,
	operator *specs.OperatorPods,
) error {
	if snap.RS.Spec.NetworkPolicy == nil {
		return deleteNetworkPolicy(ctx, api, snap)
	}
	wanted, err := specs.NetworkPolicy(provided.RS, operator)
	if err != nil {
		return err
	}
	outdated := slices.DeleteFunc(servedPorts(snap), func(port int32) bool {
		_, differs := outdatedListener(snap, port)
		return !differs
	})
	_, err = kube.Ensure(ctx, api, wanted, &networkingv1.NetworkPolicy{}, func(existing *networkingv1.NetworkPolicy) bool {
		specs.KeepListenerRules(wanted, existing, outdated)
		return kube.Change(&existing.Spec, wanted.Spec)
	})
	return err
}

func deleteNetworkPolicy(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	existing := &networkingv1.NetworkPolicy{}
	key := client.ObjectKey{Namespace: snap.RS.Namespace, Name: specs.NetworkPolicyName(snap.RS)}
	if err := api.Client.Get(ctx, key, existing); err != nil || !specs.IsOwner(snap.RS, existing) {
		return client.IgnoreNotFound(err)
	}
	return api.DeleteChild(ctx, existing)
}
