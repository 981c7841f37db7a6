package specs

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// The policy in config/prerequisites/secure_defaults.yaml admits a pod of a ReplicaSet with the label only if the pod has
// the annotation, and the adoption of a PVC with the label only if the label changes too. The operator of 0.4.0 sets
// neither, so after a rollback it cannot start the nodes with its own defaults. Nor may it record the removal of a broker in the
// status, which precedes the first reassignment: it takes every ID from spec.replicas up for surplus.
const (
	// LabelSecureDefaults is on a ReplicaSet that 0.4.0 would open or give other brokers, and on its PVCs. Its value is the
	// ReplicaSet's UID.
	LabelSecureDefaults = labelPrefix + "secure-defaults"
	// AnnotationSecureDefaults is "true" on the pod of every node.
	AnnotationSecureDefaults = labelPrefix + "secure-defaults"
)

// MarkSecureDefaults sets or removes LabelSecureDefaults in the metadata of rs or of one of its PVCs.
func MarkSecureDefaults(rs *hwv1alpha1.ReplicaSet, meta *metav1.ObjectMeta) {
	delete(meta.Labels, LabelSecureDefaults)
	if reliesOnSecureDefaults(rs) || rs.Spec.SkipsBrokerIDs() {
		metav1.SetMetaDataLabel(meta, LabelSecureDefaults, string(rs.UID))
	}
}

// reliesOnSecureDefaults reports whether something other than the spec protects the cluster: mutual TLS by default, client
// logins and ACLs by default, or a held omission.
func reliesOnSecureDefaults(rs *hwv1alpha1.ReplicaSet) bool {
	peers := rs.Spec.TLS == nil && !AwaitsTLS(rs)
	clients := rs.EffectiveClientAccess() != hwv1alpha1.ClientAccessOpen && !rs.Spec.SecuresClients()
	return peers || clients || rs.Status.Guarded != nil && len(rs.Status.Guarded.Held) > 0
}
