package nodeconfig

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tokenkeys"
)

// serviceAccountKeys returns a function that adds the keys of ServiceAccount tokens to the nodes' ConfigMap, if a listener
// needs them. While the API server does not provide them, it keeps those of the existing ConfigMap.
func serviceAccountKeys(ctx context.Context, notes *findings.Log, source *tokenkeys.Source, snap observed.Snapshot) func(wanted, existing *corev1.ConfigMap) {
	var fetched string
	needed := acceptsServiceAccounts(snap)
	if needed && source != nil {
		now := time.Now()
		result := source.Get(ctx, now)
		fetched = result.Keys
		notes.RecheckAfter(result.Next.Sub(now)) // No watch reports new keys, or the end of a previous issuer's overlap.
		if result.Err != nil {
			notes.Skip("cannot read the keys of ServiceAccount tokens, so the brokers keep those that they have: %s", findings.ErrorText(result.Err))
		}
	}
	return func(wanted, existing *corev1.ConfigMap) {
		stored := existing.Data[specs.ServiceAccountKeysFile]
		if keys := cmp.Or(fetched, stored); needed && keys != "" {
			wanted.Data[specs.ServiceAccountKeysFile] = withPreviousIssuers(keys, stored, snap.Now)
		}
	}
}

// acceptsServiceAccounts includes the listeners that a rolling update has not removed yet.
func acceptsServiceAccounts(snap observed.Snapshot) bool {
	var listeners []specs.ServedListener
	for _, l := range snap.RS.EffectiveListeners() {
		listeners = append(listeners, specs.Served(l))
	}
	for _, pod := range snap.Pods {
		listeners = append(listeners, specs.ServedListeners(pod)...)
	}
	return slices.ContainsFunc(listeners, specs.ServedListener.AcceptsServiceAccounts)
}
