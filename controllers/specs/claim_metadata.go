package specs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// These annotations list the keys that came from spec.storage.metadata, so that those of other writers are never removed.
const (
	annotationCustomLabels      = labelPrefix + "custom-labels"
	annotationCustomAnnotations = labelPrefix + "custom-annotations"
)

// reservedPrefixes belong to a node's identity and to Kubernetes' volume binding.
var reservedPrefixes = []string{labelPrefix, "pv.kubernetes.io/", "volume.kubernetes.io/", "volume.beta.kubernetes.io/"}

// SetClaimMetadata applies spec.storage.metadata to a PVC, and removes the keys that an earlier spec has set.
func SetClaimMetadata(rs *resolved.ReplicaSet, meta *metav1.ObjectMeta) {
	custom := cmp.Or(rs.Spec.Storage.Metadata, &hwv1alpha1.VolumeMetadata{})
	meta.Labels, meta.Annotations = stringMap(meta.Labels), stringMap(meta.Annotations)
	apply := func(target, wanted map[string]string, record string) {
		for key := range strings.SplitSeq(meta.Annotations[record], ",") {
			if keyProblem(rs, key) == "" {
				delete(target, key)
			}
		}
		delete(meta.Annotations, record)
		maps.DeleteFunc(wanted, func(key, _ string) bool { return keyProblem(rs, key) != "" })
		if maps.Copy(target, wanted); len(wanted) > 0 {
			meta.Annotations[record] = strings.Join(slices.Sorted(maps.Keys(wanted)), ",")
		}
	}
	apply(meta.Labels, stringMap(custom.Labels), annotationCustomLabels)
	apply(meta.Annotations, stringMap(custom.Annotations), annotationCustomAnnotations)
}

// SkippedClaimMetadata describes each key of spec.storage.metadata that SetClaimMetadata leaves out.
func SkippedClaimMetadata(rs *resolved.ReplicaSet) (messages []string) {
	custom := cmp.Or(rs.Spec.Storage.Metadata, &hwv1alpha1.VolumeMetadata{})
	check := func(field string, entries map[string]string) {
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			if problem := keyProblem(rs, key); problem != "" {
				messages = append(messages, fmt.Sprintf("key %.100q of spec.storage.metadata.%s is %s", key, field, problem))
			}
		}
	}
	check("labels", stringMap(custom.Labels))
	check("annotations", stringMap(custom.Annotations))
	return messages
}

func keyProblem(rs *resolved.ReplicaSet, key string) string {
	_, isOwn := nodeLabels(rs, Node{})[key]
	switch {
	case isOwn || slices.ContainsFunc(reservedPrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) }):
		return "reserved: remove it"
	case len(validation.IsQualifiedName(key)) > 0:
		return "invalid: use a name such as team or example.com/team"
	}
	return ""
}
