//go:build ignore

package replicaset

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/highwater-io/highwater/controllers/specs"
)

// serviceAccountKeys returns a function that adds the keys of ServiceAccount tokens to the nodes' ConfigMap, if a listener
// needs them. While the API server does not provide them, it keeps those of the existing ConfigMap.
func (r *Reconciler) serviceAccountKeys(ctx context.Context, f *facts) func(wanted, existing *corev1.ConfigMap) {
	var fetched string
	needed := f.acceptsServiceAccounts()
	if needed && r.TokenKeys != nil {
		now := time.Now()
		result := r.TokenKeys.Get(ctx, now)
		fetched = result.Keys
		f.ops.recheckAfter(result.Next.Sub(now))
		if result.Err != nil {
			f.problems.skip("cannot read the keys of ServiceAccount tokens, so the brokers keep those that they have: %s", lasting(result.Err))
		}
	}
	return func(wanted, existing *corev1.ConfigMap) {
		if keys := cmp.Or(fetched, existing.Data[specs.ServiceAccountKeysFile]); needed && keys != "" {
			wanted.Data[specs.ServiceAccountKeysFile] = keys
		}
	}
}

// acceptsServiceAccounts includes the listeners that a rolling update has not removed yet.
func (f *facts) acceptsServiceAccounts() bool {
	var listeners []specs.ServedListener
	for _, l := range specs.Listeners(f.rs) {
		listeners = append(listeners, specs.Served(l))
	}
	for _, pod := range f.found.pods {
		listeners = append(listeners, specs.ServedListeners(pod)...)
	}
	return slices.ContainsFunc(listeners, specs.ServedListener.AcceptsServiceAccounts)
}
