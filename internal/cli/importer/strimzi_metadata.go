package importer

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// ownershipKeys has the prefixes of the labels and annotations that tie an object to the tool that applied it. On a
// copy they would make that tool adopt or prune it.
var ownershipKeys = []string{
	"strimzi.io/", "kubectl.kubernetes.io/last-applied-configuration", "applyset.kubernetes.io/", "meta.helm.sh/",
	"app.kubernetes.io/managed-by", "argocd.argoproj.io/instance", "argocd.argoproj.io/tracking-id",
	"kustomize.toolkit.fluxcd.io/name", "helm.toolkit.fluxcd.io/name",
}

func isOwnershipKey(key string) bool {
	return slices.ContainsFunc(ownershipKeys, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// argoTrackingLabel is an ordinary label in a manifest, but Argo CD 2 sets it on the live objects that it owns.
const argoTrackingLabel = "app.kubernetes.io/instance"

// portableMetadata returns the labels and annotations that belong on the Topic or User.
func portableMetadata(o object, r *report) (labels, annotations map[string]string) {
	reportUnknownFields(o, "metadata.", o.mapping("metadata"), r, "name", "generateName", "namespace", "labels", "annotations",
		"uid", "resourceVersion", "generation", "creationTimestamp", "managedFields", "finalizers", "ownerReferences", "selfLink")
	exported := o.get("metadata", "uid") != nil
	if exported || o.get("status") != nil || o.get("metadata", "finalizers") != nil || o.get("metadata", "ownerReferences") != nil {
		r.add(note, o.String(), "dropped the status, finalizers, owner references and server-set metadata")
	}
	keep := func(field string, validValue func(string) bool) map[string]string {
		kept, all := map[string]string{}, o.mapping("metadata", field+"s")
		for _, key := range slices.Sorted(maps.Keys(all)) {
			value, isText := all[key].(string)
			switch {
			case key == clusterLabel && isText: // It becomes spec.replicaSetRef.
			case isOwnershipKey(key) || exported && key == argoTrackingLabel:
				r.add(note, o.String(), "dropped the %s %s, which belongs to the tool that manages the %s", field, key, o.text("kind"))
			case !isText:
				r.add(warning, o.String(), "dropped the %s %q, whose value is not a string; put it in quotes", field, key)
			case len(validation.IsQualifiedName(key)) > 0 || !validValue(value):
				r.add(warning, o.String(), "dropped the %s %q, which Kubernetes would reject", field, key)
			default:
				kept[key] = value
			}
		}
		return kept
	}
	labels = keep("label", func(value string) bool { return len(validation.IsValidLabelValue(value)) == 0 })
	annotations = keep("annotation", func(string) bool { return true })
	return labels, annotations
}
