package v1alpha1

// ListenerType selects how clients reach a listener.
// +kubebuilder:validation:Enum=Internal;NodePort;LoadBalancer
type ListenerType string

const (
	// ListenerInternal is reachable inside the Kubernetes cluster, by the pods' DNS names.
	ListenerInternal ListenerType = "Internal"
	// ListenerNodePort has a NodePort Service for each broker and one for bootstrapping.
	ListenerNodePort ListenerType = "NodePort"
	// ListenerLoadBalancer has a LoadBalancer Service for each broker and one for bootstrapping.
	ListenerLoadBalancer ListenerType = "LoadBalancer"
)

// AuthenticationMethod is a way in which a client proves its identity.
// +kubebuilder:validation:Enum=ScramSHA512;ScramSHA256;Plain;ServiceAccount;Certificate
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
	// AuthenticationCertificate is a TLS client certificate.
	AuthenticationCertificate AuthenticationMethod = "Certificate"
)

// Listener is a port on which the brokers serve Kafka clients.
type Listener struct {
	// name identifies the listener in the status and in the names of its Services.
	// +required
	// +kubebuilder:validation:MaxLength=11
	// +kubebuilder:validation:Pattern=`^[a-z]([a-z0-9]*)$`
	Name string `json:"name"`

	// port is the port on the pods and Services. The nodes use 9093 to 9095 themselves.
	// +required
	// +kubebuilder:validation:Minimum=1024
	// +kubebuilder:validation:Maximum=65535
	Port int32 `json:"port"`

	// type selects how clients reach the listener. Defaults to Internal.
	// +optional
	Type ListenerType `json:"type,omitempty"`

	// tls encrypts the listener's connections. It requires spec.tls.
	// +required
	TLS bool `json:"tls"`

	// authentication lists the methods that clients may use. Without any, every client is User:ANONYMOUS. Certificate
	// cannot be combined with other methods. Certificate, Plain and ServiceAccount require tls.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=4
	Authentication []AuthenticationMethod `json:"authentication,omitempty"`

	// certificate names a Secret with tls.crt and tls.key that the brokers present on this listener, in place of the
	// certificates that the operator issues. A change of its content applies without a restart.
	// +optional
	Certificate *SecretReference `json:"certificate,omitempty"`

	// clientCA names a Secret whose ca.crt holds further CAs that may issue client certificates. A change of its content
	// applies without a restart.
	// +optional
	ClientCA *SecretReference `json:"clientCA,omitempty"`
}

// NetworkPolicySpec configures the NetworkPolicy of the nodes.
type NetworkPolicySpec struct{}
