package volumes

import (
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// ToReplace reports whether the spec requests the replacement of the node's volume.
func ToReplace(snap observed.Snapshot, node specs.Node) bool {
	c, has := snap.Claims[node.ID]
	return snap.RS.Spec.Storage.UpdatePolicy == hwv1alpha1.VolumesReplace && has && c.DeletionTimestamp.IsZero() && specs.ClaimMismatches(snap.RS, node, c.PersistentVolumeClaim)
}

// Discardable reports whether the node's PVC is of an earlier spec and has never held data, so that the operator may
// recreate it. That applies to a replacement in progress even without the update policy, because reverting a manifest
// removes the policy together with a storage class that does not work.
func Discardable(snap observed.Snapshot, node specs.Node) bool {
	c, has := snap.Claims[node.ID]
	if !has || !c.DeletionTimestamp.IsZero() || c.Formatted || c.Recovers() || !specs.ClaimMismatches(snap.RS, node, c.PersistentVolumeClaim) {
		return false
	}
	replacing := slices.ContainsFunc(snap.RS.Status.Disruptions, func(d hwv1alpha1.Disruption) bool {
		return d.NodeID == node.ID && d.Reason == hwv1alpha1.DisruptionVolumeReplacement
	})
	if c.NeverProvisioned() {
		return replacing || ToReplace(snap, node)
	}
	// The mark can be missing from a cached or restored PVC, and a dedicated voter does not register.
	used := observed.Registered(snap.State, c.Identity) || slices.Contains(snap.State.Voters, observed.VoterOf(c.Identity))
	return replacing && c.Spec.DataSource == nil && c.Spec.DataSourceRef == nil && snap.Confirmed() && !used
}
