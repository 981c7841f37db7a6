package kafkaspec

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// Limits of spec.pods.terminationGracePeriodSeconds.
const minGraceSeconds, maxGraceSeconds = 30, 3600

const scrapePort = "prometheus.io/port"

func convertResources(g nodeGroup) *hwv1alpha1.Resources {
	list := func(f field) (list corev1.ResourceList) {
		for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage} {
			if quantity := take[*resource.Quantity](f.at(string(name))); quantity != nil {
				if list == nil {
					list = corev1.ResourceList{}
				}
				list[name] = *quantity
			}
		}
		return list
	}
	f := g.setting("resources")
	return unlessZero(hwv1alpha1.Resources{Requests: list(f.at("requests")), Limits: list(f.at("limits"))})
}

func (c *converter) convertPods(g nodeGroup) *hwv1alpha1.PodsSpec {
	f := g.setting("template", "pod")
	s := c.convertScheduling(g)
	pods := hwv1alpha1.PodsSpec{
		Tolerations: s.Tolerations, TopologySpread: s.TopologySpread, Affinity: s.Affinity, PriorityClassName: s.PriorityClassName,
		ImagePullSecrets: unique(take[[]hwv1alpha1.SecretReference](f.at("imagePullSecrets"))),
		SecurityContext:  convertSecurityContext(f.at("securityContext")),
	}
	if pods.Labels, pods.Annotations = takeMetadata(f.at("metadata")); pods.Annotations[scrapePort] != "" {
		pods.Annotations[scrapePort] = hwv1alpha1.AnnotationText(fmt.Sprint(specs.PortHTTP))
		f.at("metadata", "annotations", scrapePort).note("became %d, the port of the nodes' metrics", specs.PortHTTP)
	}
	if grace := f.at("terminationGracePeriodSeconds"); grace.isSet() {
		seconds := take[int64](grace)
		if pods.TerminationGracePeriodSeconds = new(min(max(seconds, minGraceSeconds), maxGraceSeconds)); *pods.TerminationGracePeriodSeconds != seconds {
			grace.note("became %d, the nearest allowed value", *pods.TerminationGracePeriodSeconds)
		}
	}
	return unlessZero(pods)
}

func convertSecurityContext(f field) *hwv1alpha1.PodSecurityContext {
	context := hwv1alpha1.PodSecurityContext{
		RunAsUser: take[*int64](f.at("runAsUser")), RunAsGroup: take[*int64](f.at("runAsGroup")), FSGroup: take[*int64](f.at("fsGroup")),
		FSGroupChangePolicy: take[corev1.PodFSGroupChangePolicy](f.at("fsGroupChangePolicy")),
		SupplementalGroups:  unique(take[[]int64](f.at("supplementalGroups"))),
	}
	if context.RunAsUser != nil && *context.RunAsUser == 0 {
		context.RunAsUser = nil
		f.at("runAsUser").drop(true, "nodes do not run as root")
	}
	return unlessZero(context)
}

func schedulingOf(p *hwv1alpha1.PodsSpec) hwv1alpha1.SchedulingSpec {
	return hwv1alpha1.SchedulingSpec{Tolerations: p.Tolerations, TopologySpread: p.TopologySpread, Affinity: p.Affinity, PriorityClassName: p.PriorityClassName}
}

func (c *converter) convertScheduling(g nodeGroup) hwv1alpha1.SchedulingSpec {
	// Before v1beta2, affinity and tolerations could be outside the template.
	pod := g.setting("template", "pod")
	affinity, tolerations := pod.at("affinity").or(g.own.at("affinity")), pod.at("tolerations").or(g.own.at("tolerations"))
	s := hwv1alpha1.SchedulingSpec{
		Tolerations: take[[]hwv1alpha1.Toleration](tolerations), Affinity: take[*hwv1alpha1.Affinity](affinity),
		PriorityClassName: take[hwv1alpha1.ObjectName](pod.at("priorityClassName")),
	}
	for _, f := range pod.at("topologySpreadConstraints").items() {
		key := take[string](f.at("topologyKey"))
		if key == "" || slices.ContainsFunc(s.TopologySpread, func(other hwv1alpha1.TopologySpread) bool { return other.TopologyKey == key }) {
			f.drop(true, "each constraint needs a topologyKey of its own")
			continue
		}
		if selector := take[*hwv1alpha1.LabelSelector](f.at("labelSelector")); selector == nil || !c.selectsNodes(selector, g) {
			f.warn("now counts the ReplicaSet's pods of the same role, whatever its labelSelector matched")
		}
		s.TopologySpread = append(s.TopologySpread, hwv1alpha1.TopologySpread{
			TopologyKey: key, MaxSkew: take[*int32](f.at("maxSkew")), WhenUnsatisfiable: take[corev1.UnsatisfiableConstraintAction](f.at("whenUnsatisfiable")),
		})
	}
	if s.Affinity == nil {
		return s
	}
	for _, a := range []*hwv1alpha1.PodAffinity{s.Affinity.PodAffinity, s.Affinity.PodAntiAffinity} {
		if a == nil {
			continue
		}
		for i := range a.Required {
			c.retarget(affinity, &a.Required[i], g)
		}
		for i := range a.Preferred {
			c.retarget(affinity, &a.Preferred[i].PodAffinityTerm, g)
		}
	}
	return s
}

// takeMetadata returns the labels and annotations below f that the operator can set.
func takeMetadata(f field) (labels map[string]hwv1alpha1.LabelText, annotations map[string]hwv1alpha1.AnnotationText) {
	return takeMap[hwv1alpha1.LabelText](f.at("labels"), true), takeMap[hwv1alpha1.AnnotationText](f.at("annotations"), false)
}

func takeMap[T ~string](f field, isLabel bool) (kept map[string]T) {
	for _, key := range f.names() {
		entry := f.at(key)
		switch value := string(take[hwv1alpha1.ConfigValue](entry)); {
		case isLabel && strings.HasPrefix(key, "app.kubernetes.io/"), strings.Contains(key, "strimzi.io/"):
			entry.drop(isLabel, "the key belongs to Strimzi or to the operator")
		case len(validation.IsQualifiedName(key)) > 0 || isLabel && len(validation.IsValidLabelValue(value)) > 0:
			entry.drop(true, "Kubernetes would reject it")
		default:
			if kept == nil {
				kept = map[string]T{}
			}
			kept[key] = T(value)
		}
	}
	return kept
}
