package v1alpha1

// ListenerType selects how clients reach a listener.
// +kubebuilder:validation:Enum=Internal;ClusterIP;NodePort;LoadBalancer;TLSRoute;Route
type ListenerType string

const (
	// ListenerInternal is reachable inside the Kubernetes cluster, by the pods' DNS names.
	ListenerInternal ListenerType = "Internal"
	// ListenerClusterIP has a ClusterIP Service for each broker and one for bootstrapping, as backends of an ingress
	// controller or a Gateway.
	ListenerClusterIP ListenerType = "ClusterIP"
	// ListenerNodePort has a NodePort Service for each broker and one for bootstrapping.
	ListenerNodePort ListenerType = "NodePort"
	// ListenerLoadBalancer has a LoadBalancer Service for each broker and one for bootstrapping.
	ListenerLoadBalancer ListenerType = "LoadBalancer"
	// ListenerTLSRoute has the Services of ListenerClusterIP, and a TLSRoute of the Gateway API to each.
	ListenerTLSRoute ListenerType = "TLSRoute"
	// ListenerRoute has the Services of ListenerClusterIP, and an OpenShift Route to each.
	ListenerRoute ListenerType = "Route"
)

// AuthenticationMethod is a way in which a client proves its identity.
// +kubebuilder:validation:Enum=ScramSHA512;ScramSHA256;Plain;ServiceAccount;OIDC;Certificate;None
type AuthenticationMethod string

const (
	// AuthenticationScramSHA512 is the SASL mechanism SCRAM-SHA-512.
	AuthenticationScramSHA512 AuthenticationMethod = "ScramSHA512"
	// AuthenticationScramSHA256 is the SASL mechanism SCRAM-SHA-256.
	AuthenticationScramSHA256 AuthenticationMethod = "ScramSHA256"
	// AuthenticationPlain is the SASL mechanism PLAIN, checked against the user's SCRAM credential.
	AuthenticationPlain AuthenticationMethod = "Plain"
	// AuthenticationServiceAccount is the SASL mechanism OAUTHBEARER with a Kubernetes ServiceAccount token.
	AuthenticationServiceAccount AuthenticationMethod = "ServiceAccount"
	// AuthenticationOIDC is the SASL mechanism OAUTHBEARER with an access token from the listener's OIDC provider.
	AuthenticationOIDC AuthenticationMethod = "OIDC"
	// AuthenticationCertificate is a TLS client certificate.
	AuthenticationCertificate AuthenticationMethod = "Certificate"
	// AuthenticationNone admits every client as User:ANONYMOUS. It requires ClientAccessOpen.
	AuthenticationNone AuthenticationMethod = "None"
)

// Listener is a port on which the brokers serve Kafka clients. A change of port, tls or authentication, or between
// Internal and another type, starts a rolling update. Other changes apply without a restart.
//
// +kubebuilder:validation:XValidation:rule="self.tls || !has(self.authentication) || self.authentication.all(m, m.startsWith('Scram') || m == 'None')",message="authentication methods Plain, ServiceAccount, OIDC and Certificate require encryption: set tls to true"
// +kubebuilder:validation:XValidation:rule="!has(self.authentication) || size(self.authentication) == 1 || !('Certificate' in self.authentication || 'None' in self.authentication)",message="the authentication methods Certificate and None cannot be combined with others: add a second listener for them"
// +kubebuilder:validation:XValidation:rule="self.tls || !has(self.certificate)",message="certificate is only used with encryption: set tls to true or remove certificate"
// +kubebuilder:validation:XValidation:rule="!has(self.issuer) || self.tls && !has(self.certificate)",message="issuer requires encryption and replaces certificate: set tls to true, and keep one of the two"
// +kubebuilder:validation:XValidation:rule="has(self.oidc) == (has(self.authentication) && 'OIDC' in self.authentication)",message="the authentication method OIDC and the field oidc require each other: set both or neither"
// +kubebuilder:validation:XValidation:rule="!has(self.clientCA) || has(self.authentication) && 'Certificate' in self.authentication",message="clientCA is only used for client certificates: set authentication to [Certificate] or remove clientCA"
// +kubebuilder:validation:XValidation:rule="has(self.type) && self.type != 'Internal' || !has(self.service) && !has(self.advertised) && !has(self.bootstrap) && !has(self.brokers)",message="service, advertised, bootstrap and brokers do not apply to an Internal listener: set another type"
// +kubebuilder:validation:XValidation:rule="has(self.type) && self.type == 'LoadBalancer' || !self.?service.loadBalancerClass.hasValue() && !self.?service.loadBalancerSourceRanges.hasValue() && !self.?service.allocateLoadBalancerNodePorts.hasValue() && !self.?bootstrap.loadBalancerIP.hasValue() && (!has(self.brokers) || self.brokers.all(b, !has(b.loadBalancerIP)))",message="loadBalancerClass, loadBalancerSourceRanges, allocateLoadBalancerNodePorts and loadBalancerIP require type LoadBalancer: change the type or remove them"
// +kubebuilder:validation:XValidation:rule="!has(self.type) || self.type in ['Internal', 'NodePort', 'LoadBalancer'] || !self.?service.externalTrafficPolicy.hasValue() && !self.?service.firstNodePort.hasValue() && !self.?bootstrap.nodePort.hasValue() && (!has(self.brokers) || self.brokers.all(b, !has(b.nodePort)))",message="externalTrafficPolicy, firstNodePort and nodePort require type NodePort or LoadBalancer: change the type or remove them"
// +kubebuilder:validation:XValidation:rule="has(self.type) && self.type == 'NodePort' || !self.?advertised.nodeAddressType.hasValue()",message="advertised.nodeAddressType requires type NodePort: change the type or remove the field"
// +kubebuilder:validation:XValidation:rule="!self.?advertised.host.hasValue() || !has(self.type) || self.advertised.host.contains('{') || has(self.advertised.firstPort) || self.type == 'NodePort' && !has(self.advertised.port) || has(self.brokers)",message="all brokers would advertise the same address: put {nodeId} into advertised.host, or set advertised.firstPort"
// +kubebuilder:validation:XValidation:rule="self.tls || !has(self.type) || !(self.type in ['TLSRoute', 'Route'])",message="routes select a broker by its TLS server name: set tls to true"
// +kubebuilder:validation:XValidation:rule="has(self.parentRefs) == (has(self.type) && self.type == 'TLSRoute')",message="type TLSRoute and parentRefs require each other: set both or neither"
// +kubebuilder:validation:XValidation:rule="!has(self.parentRefs) || self.?advertised.host.hasValue() || self.?bootstrap.host.hasValue() && has(self.brokers)",message="type TLSRoute requires hosts: set advertised.host to a name with {nodeId}"
type Listener struct {
	// name identifies the listener in the status and in the labels of its Services.
	// +required
	// +kubebuilder:validation:MaxLength=11
	// +kubebuilder:validation:Pattern=`^[a-z]([a-z0-9]*)$`
	Name string `json:"name"`

	// port is the port on the Services, and part of their names. It is also the port on the pods, except that 9093 to 9095,
	// which the nodes use themselves, become 9293 to 9295 there.
	// +required
	// +kubebuilder:validation:Minimum=1024
	// +kubebuilder:validation:Maximum=65535
	Port int32 `json:"port"`

	// type selects how clients reach the listener. Defaults to Internal.
	// +optional
	Type ListenerType `json:"type,omitempty"`

	// tls encrypts the listener's connections. false requires clientAccess Open.
	// +required
	TLS bool `json:"tls"`

	// authentication lists the methods that clients may use. Defaults to ScramSHA512. With clientAccess Open it
	// defaults to None, which makes every client User:ANONYMOUS. Certificate and None cannot be combined with other
	// methods. Plain, ServiceAccount, OIDC and Certificate require tls.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=5
	Authentication []AuthenticationMethod `json:"authentication,omitempty"`

	// oidc names the provider whose tokens the method OIDC accepts. A change applies without a restart.
	// +optional
	OIDC *OIDCProvider `json:"oidc,omitempty"`

	// issuer names an existing CA with which the operator issues and renews the brokers' certificates for this listener,
	// in place of the cluster CA. A change applies without a restart.
	// +optional
	Issuer *ListenerIssuer `json:"issuer,omitempty"`

	// certificate names a Secret with tls.crt and tls.key that the brokers present on this listener, in place of the
	// certificates that the operator issues. A change of its content applies without a restart.
	// +optional
	Certificate *SecretReference `json:"certificate,omitempty"`

	// clientCA names a Secret whose ca.crt holds further CAs that may issue client certificates. A change of its content
	// applies without a restart.
	// +optional
	ClientCA *SecretReference `json:"clientCA,omitempty"`

	// bootstrapAlias is the name of a further ClusterIP Service that leads to this listener, such as Strimzi's
	// my-cluster-kafka-bootstrap. Several listeners can share one. While another Service has the name, the operator waits
	// for it to be deleted.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	BootstrapAlias string `json:"bootstrapAlias,omitempty"`

	// parentRefs names the Gateways of a listener of type TLSRoute. Each needs a listener with TLS passthrough, and must
	// accept all routes.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	ParentRefs []RouteParent `json:"parentRefs,omitempty"`

	// service configures all Services of the listener. A route has the labels and annotations of its Service.
	// +optional
	Service *ListenerService `json:"service,omitempty"`

	// advertised overrides the addresses that the brokers give to clients.
	// +optional
	Advertised *AdvertisedAddress `json:"advertised,omitempty"`

	// bootstrap configures the bootstrap Service and its address.
	// +optional
	Bootstrap *ListenerBootstrap `json:"bootstrap,omitempty"`

	// brokers configures the Services and addresses of single brokers. It takes precedence over service and advertised.
	// +optional
	// +listType=map
	// +listMapKey=id
	// +kubebuilder:validation:MaxItems=256
	Brokers []ListenerBroker `json:"brokers,omitempty"`

	// networkPolicyPeers lists the sources that may connect to the listener. It requires spec.networkPolicy. Defaults to
	// all sources.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=32
	NetworkPolicyPeers []NetworkPolicyPeer `json:"networkPolicyPeers,omitempty"`
}

// ListenerIssuer names the Secrets of a CA. The operator never modifies them.
type ListenerIssuer struct {
	// secret names a Secret with the CA's tls.crt and tls.key, and optionally its root in ca.crt.
	// +required
	Secret SecretReference `json:"secret"`

	// keySecret is for a CA that is kept in 2 Secrets, as Strimzi's is. It names the one with the key in ca.key; secret
	// then has only the certificate, in ca.crt.
	// +optional
	KeySecret *SecretReference `json:"keySecret,omitempty"`
}

// ListenerState indicates whether the brokers serve a listener as specified.
// +kubebuilder:validation:Enum=Ready;Pending;Changing;Removing
type ListenerState string

const (
	// ListenerReady means that all brokers serve the listener and have an address.
	ListenerReady ListenerState = "Ready"
	// ListenerPending means that a broker does not serve the listener yet, that an address is not assigned yet, or that
	// a route is not accepted.
	ListenerPending ListenerState = "Pending"
	// ListenerChanging means that a broker still serves the listener with previous settings, which the status shows.
	ListenerChanging ListenerState = "Changing"
	// ListenerRemoving means that a broker still serves a listener that the spec no longer has.
	ListenerRemoving ListenerState = "Removing"
)

// ListenerSecurity describes how clients must connect to a listener.
type ListenerSecurity struct {
	// tls indicates whether connections are encrypted.
	// +required
	TLS bool `json:"tls"`

	// authentication lists the methods that clients may use.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=5
	Authentication []AuthenticationMethod `json:"authentication,omitempty"`
}
