package v1alpha1

import corev1 "k8s.io/api/core/v1"

// HostText is a DNS name or an IP address.
// +kubebuilder:validation:MaxLength=253
// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*|[0-9a-f]*:[0-9a-f]*:[0-9a-f:.]*)$`
type HostText string

// PortNumber is a TCP port.
// +kubebuilder:validation:Minimum=1
// +kubebuilder:validation:Maximum=65535
type PortNumber int32

// CIDRText is a range of IP addresses, such as 192.0.2.0/24.
// +kubebuilder:validation:MaxLength=49
// +kubebuilder:validation:Format=cidr
type CIDRText string

// ServiceMetadata is added to a Service. The operator's own labels and annotations take precedence.
type ServiceMetadata struct {
	// labels to add to the Service.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	Labels map[string]LabelText `json:"labels,omitempty"`

	// annotations to add to the Service. In a value, {nodeId} stands for the broker's ID or for "bootstrap".
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	Annotations map[string]AnnotationText `json:"annotations,omitempty"`
}

// ListenerService configures all Services of a listener. The operator preserves the fields that are not set here.
type ListenerService struct {
	ServiceMetadata `json:",inline"`

	// externalTrafficPolicy is Cluster, or Local to preserve the clients' addresses. Defaults to Cluster.
	// +optional
	// +kubebuilder:validation:Enum=Cluster;Local
	ExternalTrafficPolicy corev1.ServiceExternalTrafficPolicy `json:"externalTrafficPolicy,omitempty"`

	// firstNodePort gives each broker the node port firstNodePort + ID. By default Kubernetes allocates node ports.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self <= 64536",message="firstNodePort must leave room for 1000 brokers: use at most 64536"
	FirstNodePort PortNumber `json:"firstNodePort,omitempty"`

	// loadBalancerClass selects the load balancer implementation. Kubernetes cannot change it on an existing Service.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	LoadBalancerClass string `json:"loadBalancerClass,omitempty"`

	// loadBalancerSourceRanges lists the client addresses that the load balancers admit. Defaults to all.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=128
	LoadBalancerSourceRanges []CIDRText `json:"loadBalancerSourceRanges,omitempty"`

	// allocateLoadBalancerNodePorts can be false for load balancers that route directly to pods. Defaults to true.
	// +optional
	AllocateLoadBalancerNodePorts *bool `json:"allocateLoadBalancerNodePorts,omitempty"`

	// ipFamilyPolicy selects single-stack or dual-stack Services. Defaults to SingleStack.
	// +optional
	// +kubebuilder:validation:Enum=SingleStack;PreferDualStack;RequireDualStack
	IPFamilyPolicy corev1.IPFamilyPolicy `json:"ipFamilyPolicy,omitempty"`
}

// AdvertisedAddress overrides the addresses that the brokers give to clients. By default a broker advertises its
// Service's DNS name (ClusterIP), its Kubernetes node's address (NodePort) or its load balancer's address.
//
// +kubebuilder:validation:XValidation:rule="!has(self.port) || !has(self.firstPort)",message="port and firstPort are alternatives: remove one"
type AdvertisedAddress struct {
	// host is a DNS name or IP address in which {nodeId} stands for the broker's ID, such as kafka-{nodeId}.example.com.
	// With routes, it is also the default of bootstrap.host, with "bootstrap" as the ID.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:XValidation:rule="self.replace('{nodeId}', '0').matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*|[0-9a-f]*:[0-9a-f]*:[0-9a-f:.]*)$')",message="host must be a lowercase DNS name or an IP address, without a port; the only placeholder is {nodeId}"
	Host string `json:"host,omitempty"`

	// port is the port of all brokers, such as 443 behind an ingress controller that routes by TLS server name.
	// With routes, it defaults to 443 and is also the default of bootstrap.port.
	// +optional
	Port PortNumber `json:"port,omitempty"`

	// firstPort gives each broker the port firstPort + ID, for a proxy that routes by port.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self <= 64536",message="firstPort must leave room for 1000 brokers: use at most 64536"
	FirstPort PortNumber `json:"firstPort,omitempty"`

	// nodeAddressType is the preferred address of the Kubernetes node. Without one of this type, the order is
	// ExternalDNS, ExternalIP, InternalDNS, InternalIP, Hostname.
	// +optional
	// +kubebuilder:validation:Enum=ExternalDNS;ExternalIP;InternalDNS;InternalIP;Hostname
	NodeAddressType corev1.NodeAddressType `json:"nodeAddressType,omitempty"`
}

// ServiceOverride configures one Service of a listener.
type ServiceOverride struct {
	ServiceMetadata `json:",inline"`

	// host is the DNS name or IP address at which clients reach the Service.
	// +optional
	Host HostText `json:"host,omitempty"`

	// port is the port at which clients reach the Service.
	// +optional
	Port PortNumber `json:"port,omitempty"`

	// nodePort is the Service's node port.
	// +optional
	NodePort PortNumber `json:"nodePort,omitempty"`

	// loadBalancerIP requests an address, if the load balancer implementation supports this field.
	// +optional
	// +kubebuilder:validation:MaxLength=45
	// +kubebuilder:validation:Pattern=`^[0-9a-f:.]+$`
	LoadBalancerIP string `json:"loadBalancerIP,omitempty"`
}

// ListenerBootstrap configures the Service that leads to any ready broker.
type ListenerBootstrap struct {
	ServiceOverride `json:",inline"`

	// alternativeNames lists further DNS names and IP addresses for the certificates of all brokers.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=16
	AlternativeNames []HostText `json:"alternativeNames,omitempty"`
}

// ListenerBroker configures the Service of one broker.
type ListenerBroker struct {
	// id is the broker's node ID.
	// +required
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=999
	ID int32 `json:"id"`

	ServiceOverride `json:",inline"`
}
