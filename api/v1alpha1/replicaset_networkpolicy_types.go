package v1alpha1

// NetworkPolicySpec configures the NetworkPolicy of the nodes. The policy restricts only incoming connections. It admits
// the ReplicaSet's pods and the operator to ports 9093 to 9095, and each listener's networkPolicyPeers to its port.
type NetworkPolicySpec struct {
	// enabled is false to delete the policy. Defaults to true. Removing networkPolicy leaves the policy in force.
	// +optional
	Enabled *bool `json:"enabled,omitempty"`

	// metricsPeers lists further sources that may connect to the HTTP port 9095, such as Prometheus.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	MetricsPeers []NetworkPolicyPeer `json:"metricsPeers,omitempty"`

	// adminPeers lists further sources that may connect to ports 9093 to 9095, such as an operator that runs outside the
	// Kubernetes cluster. Like the pods and the operator, they may also connect to port 15008, through which Istio's
	// ambient mode reaches every port.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	AdminPeers []NetworkPolicyPeer `json:"adminPeers,omitempty"`

	// meshPeers lists further sources that may connect to port 15008, the tunnel of Istio's ambient mode, such as clients
	// in the mesh. The tunnel leads to every port, so restrict them with an Istio AuthorizationPolicy. The
	// field has no effect if a listener uses port 15008.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	MeshPeers []NetworkPolicyPeer `json:"meshPeers,omitempty"`
}

// NetworkPolicyPeer is a source of connections, as in a NetworkPolicy.
//
// +kubebuilder:validation:XValidation:rule="has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))",message="a peer needs either ipBlock, or podSelector or namespaceSelector: list an ipBlock as a peer of its own"
type NetworkPolicyPeer struct {
	// podSelector selects pods in the ReplicaSet's namespace, or in the namespaces of namespaceSelector.
	// +optional
	PodSelector *LabelSelector `json:"podSelector,omitempty"`

	// namespaceSelector selects namespaces. An empty selector selects all.
	// +optional
	NamespaceSelector *LabelSelector `json:"namespaceSelector,omitempty"`

	// ipBlock selects addresses.
	// +optional
	IPBlock *IPBlock `json:"ipBlock,omitempty"`
}

// IPBlock is a range of IP addresses.
type IPBlock struct {
	// cidr is the range, such as 192.0.2.0/24.
	// +required
	CIDR CIDRText `json:"cidr"`

	// except lists ranges within cidr that are not selected.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	Except []CIDRText `json:"except,omitempty"`
}
