package specs

import (
	"fmt"
	"strings"

	"github.com/highwater-io/highwater/controllers/resolved"
)

// SpecField maps a field path in a validation error of the node's pod to the ReplicaSet field that it comes from. It
// returns "" for a field that the spec does not set.
func SpecField(rs *resolved.ReplicaSet, node Node, podField string) string {
	p, own := podSettings(rs, node), hasOwnScheduling(rs, node)
	_, resources := specifiedResources(rs, node)
	preferred := 0
	if p.Affinity != nil && p.Affinity.PodAntiAffinity != nil {
		preferred = len(p.Affinity.PodAntiAffinity.Preferred)
	}
	const preferredTerms = "affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution"
	// The operator and admission append their own entries to these lists.
	specifiedEntries := map[string]int{
		"spec." + preferredTerms:         preferred,
		"spec.tolerations":               len(p.Tolerations),
		"spec.topologySpreadConstraints": len(p.TopologySpread),
		"spec.imagePullSecrets":          len(p.ImagePullSecrets),
		"spec.containers[0].env":         len(p.Env),
	}
	for list, count := range specifiedEntries {
		var index int
		if _, err := fmt.Sscanf(podField, list+"[%d]", &index); err == nil && index >= count {
			return ""
		}
	}
	for from, to := range map[string]string{
		"metadata.labels":                    "spec.pods.labels",
		"metadata.annotations":               "spec.pods.annotations",
		"spec.nodeSelector":                  podsField(own, "nodeSelector"),
		"spec.tolerations":                   podsField(own, "tolerations"),
		"spec.topologySpreadConstraints":     podsField(own, "topologySpread"),
		"spec.affinity":                      podsField(own, "affinity"),
		"spec.priorityClassName":             podsField(own, "priorityClassName"),
		"spec.serviceAccountName":            "spec.pods.serviceAccountName",
		"spec.imagePullSecrets":              "spec.pods.imagePullSecrets",
		"spec.securityContext":               "spec.pods.securityContext",
		"spec.containers[0].image":           "spec.image",
		"spec.containers[0].imagePullPolicy": "spec.pods.imagePullPolicy",
		"spec.containers[0].env":             "spec.pods.env",
		"spec.containers[0].resources":       resources,
	} {
		if rest, ok := strings.CutPrefix(podField, from); ok && (rest == "" || rest[0] == '.' || rest[0] == '[') {
			return to + rest
		}
	}
	return ""
}
