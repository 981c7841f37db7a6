package specs

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// portMeshTunnel receives the connections to all ports of a pod in Istio's ambient mode (HBONE). A source that may use
// it can reach the admin ports, so a listener's peers are admitted only if they are also meshPeers.
const portMeshTunnel = 15008

// OperatorPods identifies the operator in NetworkPolicies.
type OperatorPods struct {
	Namespace string
	Labels    map[string]string
}

// NetworkPolicyName is the name of the nodes' NetworkPolicy.
func NetworkPolicyName(rs metav1.Object) string { return rs.GetName() + "-nodes" }

// NetworkPolicy builds the policy of a ReplicaSet with spec.networkPolicy. operator is nil if it runs outside the
// Kubernetes cluster.
func NetworkPolicy(rs *resolved.ReplicaSet, operator *OperatorPods) (*networkingv1.NetworkPolicy, error) {
	nodes := metav1.LabelSelector{MatchLabels: AllNodesSelector(rs)}
	trusted := []networkingv1.NetworkPolicyPeer{{PodSelector: &nodes}}
	if operator != nil {
		trusted = append(trusted, networkingv1.NetworkPolicyPeer{
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: operator.Namespace}},
			PodSelector:       &metav1.LabelSelector{MatchLabels: operator.Labels},
		})
	}
	policy := &networkingv1.NetworkPolicy{
		ObjectMeta: ChildMeta(rs, NetworkPolicyName(rs)),
		Spec:       networkingv1.NetworkPolicySpec{PodSelector: nodes, PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeIngress}},
	}
	var failure error
	// A rule without peers admits every source.
	admit := func(fixed []networkingv1.NetworkPolicyPeer, specified []hwv1alpha1.NetworkPolicyPeer, ports ...int32) {
		peers, err := convert[[]networkingv1.NetworkPolicyPeer](specified)
		failure = cmp.Or(failure, err)
		rule := networkingv1.NetworkPolicyIngressRule{From: slices.Concat(fixed, peers)}
		for _, port := range ports {
			rule.Ports = append(rule.Ports, networkingv1.NetworkPolicyPort{Protocol: new(corev1.ProtocolTCP), Port: new(intstr.FromInt32(port))})
		}
		policy.Spec.Ingress = append(policy.Spec.Ingress, rule)
	}
	adminPorts := []int32{PortController, PortInternal, PortHTTP}
	// Outside a mesh, a listener may have the tunnel's port. Only its own peers are admitted then.
	if !slices.ContainsFunc(rs.EffectiveListeners(), func(l hwv1alpha1.Listener) bool { return l.Port == portMeshTunnel }) {
		adminPorts = append(adminPorts, portMeshTunnel)
		if peers := rs.Spec.NetworkPolicy.MeshPeers; len(peers) > 0 {
			admit(nil, peers, portMeshTunnel)
		}
	}
	admit(trusted, rs.Spec.NetworkPolicy.AdminPeers, adminPorts...)
	if peers := rs.Spec.NetworkPolicy.MetricsPeers; len(peers) > 0 {
		admit(nil, peers, PortHTTP)
	}
	for _, l := range rs.EffectiveListeners() {
		admit(nil, l.NetworkPolicyPeers, PodPort(l.Port))
	}
	if failure != nil {
		return nil, fmt.Errorf("build NetworkPolicy %s: %w", policy.Name, failure)
	}
	return policy, nil
}

// KeepListenerRules replaces the rules of wanted for the given listener ports with those of the existing policy. A port for
// which that has no rule keeps the wanted one, or stays closed.
func KeepListenerRules(wanted, existing *networkingv1.NetworkPolicy, ports []int32) {
	for _, port := range ports {
		isRule := func(rule networkingv1.NetworkPolicyIngressRule) bool {
			return len(rule.Ports) == 1 && rule.Ports[0].Port != nil && *rule.Ports[0].Port == intstr.FromInt32(PodPort(port))
		}
		if i := slices.IndexFunc(existing.Spec.Ingress, isRule); i >= 0 {
			wanted.Spec.Ingress = append(slices.DeleteFunc(wanted.Spec.Ingress, isRule), existing.Spec.Ingress[i])
		}
	}
}
