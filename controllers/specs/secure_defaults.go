package specs

import hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"

// The policy in config/prerequisites/secure_defaults.yaml admits a pod on a PVC with the label only if the pod has the
// annotation. The operator of 0.4.0 sets neither, so after a rollback it cannot restart the nodes with its own defaults.
const (
	// LabelSecureDefaults is "true" on the PVCs of a ReplicaSet that 0.4.0 would open, and otherwise absent.
	LabelSecureDefaults = labelPrefix + "secure-defaults"
	// AnnotationSecureDefaults is "true" on the pod of every node.
	AnnotationSecureDefaults = labelPrefix + "secure-defaults"
)

// reliesOnSecureDefaults reports whether something other than the spec protects the cluster: mutual TLS by default, client
// logins and ACLs by default, or a held omission.
func reliesOnSecureDefaults(rs *hwv1alpha1.ReplicaSet) bool {
	peers := rs.Spec.TLS == nil && !AwaitsTLS(rs)
	clients := rs.EffectiveClientAccess() != hwv1alpha1.ClientAccessOpen && !rs.Spec.SecuresClients()
	return peers || clients || rs.Status.Guarded != nil && len(rs.Status.Guarded.Held) > 0
}
