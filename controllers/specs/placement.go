package specs

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// Weights of the default anti-affinity. The scheduler normalizes the sum, so only their ratio matters: in Combined mode,
// a zone without a voter is better for a voter than a zone with fewer brokers.
const (
	weightVoters int32 = 100
	weightPeers  int32 = 20
)

// peers selects the pods among which a node is spread: all brokers, or the dedicated voters.
func peers(rs *resolved.ReplicaSet, node Node) *metav1.LabelSelector {
	if !node.Role.HoldsData() {
		return sameRole(rs, node)
	}
	labels := AllNodesSelector(rs)
	labels[LabelServes] = "clients"
	return &metav1.LabelSelector{MatchLabels: labels}
}

func sameRole(rs *resolved.ReplicaSet, node Node) *metav1.LabelSelector {
	labels := AllNodesSelector(rs)
	labels[LabelRole] = component(node.Role)
	return &metav1.LabelSelector{MatchLabels: labels}
}

func spreadsOver(p hwv1alpha1.PodsSpec, key string) bool {
	return slices.ContainsFunc(p.TopologySpread, func(s hwv1alpha1.TopologySpread) bool { return s.TopologyKey == key })
}

// topologySpread returns the constraints of the spec, followed by the default one for hosts.
func topologySpread(rs *resolved.ReplicaSet, node Node) []corev1.TopologySpreadConstraint {
	p := podSettings(rs, node)
	if !spreadsOver(p, corev1.LabelHostname) {
		p.TopologySpread = append(p.TopologySpread, hwv1alpha1.TopologySpread{TopologyKey: corev1.LabelHostname})
	}
	var constraints []corev1.TopologySpreadConstraint
	for _, spread := range p.TopologySpread {
		constraints = append(constraints, corev1.TopologySpreadConstraint{
			MaxSkew:           ptr.Deref(spread.MaxSkew, 1),
			TopologyKey:       spread.TopologyKey,
			WhenUnsatisfiable: cmp.Or(spread.WhenUnsatisfiable, corev1.ScheduleAnyway),
			LabelSelector:     peers(rs, node),
		})
	}
	return constraints
}

// affinity returns the affinity of the spec, followed by the default terms for zones and racks. Those are not spread
// constraints because the scheduler skips a Node that lacks the key of any constraint, which would turn off host
// spreading in a cluster without zones. An anti-affinity term has no effect on a Node without its key.
func affinity(rs *resolved.ReplicaSet, node Node) (*corev1.Affinity, error) {
	p := podSettings(rs, node)
	a, err := convert[corev1.Affinity](p.Affinity)
	if err != nil {
		return nil, err
	}
	a.PodAntiAffinity = cmp.Or(a.PodAntiAffinity, &corev1.PodAntiAffinity{})
	terms := &a.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution
	avoid := func(pods *metav1.LabelSelector, key string, weight int32) {
		*terms = append(*terms, corev1.WeightedPodAffinityTerm{
			Weight: weight, PodAffinityTerm: corev1.PodAffinityTerm{LabelSelector: pods, TopologyKey: key},
		})
	}
	combined := node.Role == hwv1alpha1.RoleCombined
	for _, key := range slices.Compact([]string{corev1.LabelTopologyZone, cmp.Or(rackKey(rs), corev1.LabelTopologyZone)}) {
		if !spreadsOver(p, key) {
			avoid(peers(rs, node), key, weightPeers)
		}
		if combined {
			avoid(sameRole(rs, node), key, weightVoters)
		}
	}
	if combined {
		avoid(sameRole(rs, node), corev1.LabelHostname, weightPeers)
	}
	dropEmpty(&a.PodAntiAffinity)
	result := &a
	dropEmpty(&result)
	return result, nil
}

func tolerations(p hwv1alpha1.PodsSpec) []corev1.Toleration {
	var all []corev1.Toleration
	for _, t := range p.Tolerations {
		all = append(all, corev1.Toleration{
			Key: t.Key, Operator: t.Operator, Value: string(t.Value), Effect: t.Effect, TolerationSeconds: t.TolerationSeconds,
		})
	}
	return all
}
