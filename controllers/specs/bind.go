package specs

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// The admission policy in config/prerequisites reads these annotations.
const (
	// annotationRetention is Delete on a PVC that may be deleted with its namespace, and otherwise absent.
	annotationRetention = labelPrefix + "retention"
	// AnnotationDeleteVolumes is "true" on a namespace that may be deleted with its retained PVCs.
	AnnotationDeleteVolumes = labelPrefix + "delete-volumes"
)

// BindClaim labels a PVC as belonging to rs and protects it from automatic deletion: it removes the owner reference to
// rs, records what the admission policies read, and calls PreventPruning.
func BindClaim(rs *resolved.ReplicaSet, claim *corev1.PersistentVolumeClaim) {
	meta := &claim.ObjectMeta
	metav1.SetMetaDataLabel(meta, LabelReplicaSetUID, string(rs.UID))
	metav1.SetMetaDataLabel(meta, labelManagedBy, ManagedBy)
	metav1.SetMetaDataAnnotation(meta, AnnotationNamespace, rs.Namespace)
	meta.OwnerReferences = slices.DeleteFunc(meta.OwnerReferences, func(ref metav1.OwnerReference) bool { return ref.UID == rs.UID })
	delete(meta.Annotations, annotationRetention)
	if mayGoWithNamespace(rs) {
		meta.Annotations[annotationRetention] = string(hwv1alpha1.VolumesDelete)
	}
	if meta.Labels[LabelSecureDefaults] != "" {
		meta.Labels[LabelSecureDefaults] = string(rs.UID)
	}
	PreventPruning(meta)
}

// mayGoWithNamespace is false for a PVC that outlives its ReplicaSet, as with --cascade=orphan, and while the namespace
// also has the PVC of a bucket.
func mayGoWithNamespace(rs *resolved.ReplicaSet) bool {
	bucket := Bucket(rs)
	return ptr.Deref(rs.Spec.Storage.Retention, "") == hwv1alpha1.VolumesDelete && rs.DeletionTimestamp.IsZero() &&
		(bucket == nil || bucket.Provider != hwv1alpha1.ProviderDirectory)
}

// PreventPruning opts an object out of pruning by Argo CD, Flux and Helm, and preserves the options that an administrator
// has set. Every child without an owner reference needs it: Argo CD may take its app.kubernetes.io/instance label as its own.
func PreventPruning(meta *metav1.ObjectMeta) {
	addOptions(meta, "argocd.argoproj.io/sync-options", "Prune=false", "Delete=false")
	addOptions(meta, "argocd.argoproj.io/compare-options", "IgnoreExtraneous")
	for key, value := range map[string]string{"kustomize.toolkit.fluxcd.io/prune": "disabled", "helm.sh/resource-policy": "keep"} {
		meta.Annotations[key] = cmp.Or(meta.Annotations[key], value)
	}
}

// addOptions adds options to an annotation that holds a comma-separated list, unless it has options of those names.
func addOptions(meta *metav1.ObjectMeta, key string, options ...string) {
	name := func(option string) string {
		before, _, _ := strings.Cut(option, "=")
		return strings.TrimSpace(before)
	}
	all := strings.FieldsFunc(meta.Annotations[key], func(r rune) bool { return r == ',' })
	for _, option := range options {
		if !slices.ContainsFunc(all, func(set string) bool { return name(set) == name(option) }) {
			all = append(all, option)
		}
	}
	metav1.SetMetaDataAnnotation(meta, key, strings.Join(all, ","))
}

// CreatedFor reports whether the operator created the object for a ReplicaSet with the name of rs.
func CreatedFor(rs metav1.Object, object metav1.Object) bool {
	labels := object.GetLabels()
	return labels[labelManagedBy] == ManagedBy && labels[LabelReplicaSet] == rs.GetName()
}

// IsOrphan reports whether the operator created an object that no owner controls, as after a restore from a backup or an
// orphaning deletion. An owner adopts such an object if it was created for an owner of the same identity, and no other object.
func IsOrphan(object metav1.Object) bool {
	return object.GetLabels()[labelManagedBy] == ManagedBy && metav1.GetControllerOfNoCopy(object) == nil
}

// IsOrphanOf reports whether an object is an orphan that rs may adopt.
func IsOrphanOf(rs, object metav1.Object) bool {
	return IsOrphan(object) && CreatedFor(rs, object)
}
