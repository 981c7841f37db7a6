// Package upgrade brings the ReplicaSet of an earlier release to this one's defaults without disconnecting its clients.
package upgrade

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// fieldOwner differs from that of the other writes, so that the values survive kubectl apply, also server-side.
const fieldOwner = client.FieldOwner(omission.UpgradeFieldOwner)

// RecordDefaults spells out the earlier defaults whose replacements would lock clients out. It must precede the first
// write of status.clientAccess, which marks the ReplicaSet as upgraded and survives kubectl replace. If the API server
// rejects the patch, the status still keeps the cluster open. A cluster that was closed before a rollback stays closed.
//
// It returns kube.ErrStale if it has changed the ReplicaSet.
func RecordDefaults(ctx context.Context, api *kube.API, stored *hwv1alpha1.ReplicaSet) error {
	if !stored.PredatesClientAccess() {
		return nil
	}
	erased, err := findErased(ctx, api)
	if err != nil {
		return err
	}
	if err := apply(ctx, api, earlierDefaults(stored, erased.clientAccess)); err != nil || erased.clientAccess == "" {
		return err
	}
	return erased.restore(ctx, api)
}

// SecurePeers starts the rolling updates to mutual TLS once the nodes run this release.
//
// It returns kube.ErrStale if it has changed the spec.
func SecurePeers(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	if !specs.AwaitsTLS(snap.RS) || !snap.Upgraded() {
		return nil
	}
	return apply(ctx, api, []operation{add("/spec/tls", hwv1alpha1.TLSSpec{})})
}

// operation is part of a JSON patch. A merge patch would replace the whole list of listeners.
type operation struct {
	Op    string          `json:"op"`
	Path  string          `json:"path"`
	Value json.RawMessage `json:"value"`
}

func add[T ~string | hwv1alpha1.OIDCPrincipal | hwv1alpha1.TLSSpec](path string, value T) operation {
	encoded, _ := json.Marshal(value) // These types have no values that fail to encode.
	return operation{Op: "add", Path: path, Value: encoded}
}

func earlierDefaults(rs *hwv1alpha1.ReplicaSet, beforeRollback hwv1alpha1.ClientAccess) (patch []operation) {
	if !rs.PredatesClientAccess() {
		return nil
	}
	if rs.Spec.ClientAccess == "" && cmp.Or(beforeRollback, omission.InForce(rs).Spec.ClientAccess) == hwv1alpha1.ClientAccessOpen {
		patch = append(patch, add("/spec/clientAccess", hwv1alpha1.ClientAccessOpen))
	}
	for i, l := range rs.Spec.DeclaredListeners() {
		if l.OIDC == nil {
			continue
		}
		path := fmt.Sprintf("/spec/listeners/%d/oidc/", i)
		if p := cmp.Or(l.OIDC.Principal, &hwv1alpha1.OIDCPrincipal{Claim: hwv1alpha1.DefaultOIDCClaim}); p.Prefix == "" {
			patch = append(patch, add(path+"principal", *p))
		}
		if p := l.OIDC.FallbackPrincipal; p != nil && p.Prefix == "" {
			patch = append(patch, add(path+"fallbackPrincipal", *p))
		}
	}
	return patch
}

func apply(ctx context.Context, api *kube.API, operations []operation) error {
	if len(operations) == 0 {
		return nil
	}
	rs := api.Owner
	patch, err := json.Marshal(append(operations, add("/metadata/resourceVersion", rs.ResourceVersion)))
	if err != nil {
		return fmt.Errorf("encode the patch of ReplicaSet %s: %w", rs.Name, err)
	}
	patched := rs.DeepCopy()
	_, err = api.Attempt(findings.Update, rs.Object(), func() error {
		return api.Client.Patch(ctx, patched.Object(), client.RawPatch(types.JSONPatchType, patch), fieldOwner)
	})
	if err == nil && patched.Generation != rs.Generation {
		return kube.ErrStale
	}
	return err
}
