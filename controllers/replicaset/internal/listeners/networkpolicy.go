//go:build ignore

package replicaset

import (
	"context"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/specs"
)

// +kubebuilder:rbac:groups=networking.k8s.io,resources=networkpolicies,verbs=get;list;watch;create;update;delete

// reconcileNetworkPolicy maintains the NetworkPolicy while the spec asks for one. The rule of a listener that is changed
// or removed stays until no pod serves its earlier form.
func (r *Reconciler) reconcileNetworkPolicy(ctx context.Context, f *facts) error {
	if f.rs.Spec.NetworkPolicy == nil {
		return r.deleteNetworkPolicy(ctx, f)
	}
	wanted, err := specs.NetworkPolicy(f.rs, r.Operator)
	if err != nil {
		return err
	}
	outdated := slices.DeleteFunc(f.servedPorts(), func(port int32) bool {
		_, differs := f.outdatedListener(port)
		return !differs
	})
	_, err = ensure(ctx, r, f.rs, wanted, &networkingv1.NetworkPolicy{}, &f.problems, func(existing *networkingv1.NetworkPolicy) bool {
		specs.KeepListenerRules(wanted, existing, outdated)
		return change(&existing.Spec, wanted.Spec)
	})
	return err
}

func (r *Reconciler) deleteNetworkPolicy(ctx context.Context, f *facts) error {
	existing := &networkingv1.NetworkPolicy{}
	key := client.ObjectKey{Namespace: f.rs.Namespace, Name: specs.NetworkPolicyName(f.rs)}
	if err := r.Client.Get(ctx, key, existing); err != nil || !specs.IsOwner(f.rs, existing) {
		return client.IgnoreNotFound(err)
	}
	return r.deleteChild(ctx, f, existing)
}
