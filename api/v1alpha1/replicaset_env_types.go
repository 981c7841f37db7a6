package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// EnvVar is an environment variable, in the shape of Kubernetes' EnvVar.
//
// +kubebuilder:validation:XValidation:rule="!has(self.valueFrom) || !has(self.value) || size(self.value) == 0",message="set either value or valueFrom"
type EnvVar struct {
	// name of the variable.
	// +required
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:Pattern=`^[-._a-zA-Z][-._a-zA-Z0-9]*$`
	// +kubebuilder:validation:XValidation:rule="!self.matches('^HIGHWATER_(NODE_ID|DIRECTORY_ID|ROLES|RACK|CONFIG|TERMINATION_LOG|AWAIT_PERMIT_WITHDRAWAL|CLIENT_LISTENER|REPLICASET|PEER_TLS|AUTHORIZATION|SUPER_USER|SERVICE_ACCOUNT_KEYS|TIERED_STORAGE|(LISTENER|ADVERTISED|RECOVER)_.*|.*_(DIR|FILE))$')",message="this variable is reserved for the operator, which sets each node's identity, addresses, security and paths: remove it (for a rack, set spec.rack)"
	Name string `json:"name"`

	// value of the variable. $(NAME) expands to an earlier variable.
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	Value string `json:"value,omitempty"`

	// valueFrom reads the value when the container starts.
	// +optional
	ValueFrom *EnvVarSource `json:"valueFrom,omitempty"`
}

// EnvVarSource is the source of a variable's value. Exactly one field must be set.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:MaxProperties=1
type EnvVarSource struct {
	// fieldRef selects a field of the pod.
	// +optional
	FieldRef *FieldSelector `json:"fieldRef,omitempty"`

	// resourceFieldRef selects a request or limit of a container.
	// +optional
	ResourceFieldRef *ResourceFieldSelector `json:"resourceFieldRef,omitempty"`

	// configMapKeyRef selects a key of a ConfigMap.
	// +optional
	ConfigMapKeyRef *KeySelector `json:"configMapKeyRef,omitempty"`

	// secretKeyRef selects a key of a Secret.
	// +optional
	SecretKeyRef *KeySelector `json:"secretKeyRef,omitempty"`
}

// FieldSelector selects a field of the pod.
type FieldSelector struct {
	// apiVersion of the field path. Defaults to v1.
	// +optional
	// +kubebuilder:validation:Enum=v1
	APIVersion string `json:"apiVersion,omitempty"`

	// fieldPath is a path of the downward API, such as spec.nodeName.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	FieldPath string `json:"fieldPath"`
}

// The rule of divisor lists its values. In 64 variables, matches(), string() or a comparison of type() would each exceed
// the cost budget of Kubernetes 1.31 to 1.33, which ignore the maxLength of an int-or-string value.

// ResourceFieldSelector selects a request or limit of a container.
type ResourceFieldSelector struct {
	// containerName is the name of the container. Defaults to the node container.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	ContainerName string `json:"containerName,omitempty"`

	// resource is the request or limit, such as limits.memory.
	// +required
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:Pattern=`^(limits|requests)\.(cpu|memory|ephemeral-storage)$`
	Resource string `json:"resource"`

	// divisor is the unit of the value, such as 1m or 1Mi. Defaults to 1.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=3
	// +kubebuilder:validation:XValidation:rule="self in [0, 1] || self in ['0', '1', '1m', '1k', '1M', '1G', '1T', '1P', '1E', '1Ki', '1Mi', '1Gi', '1Ti', '1Pi', '1Ei']",message="divisor must be 1, 1m or a unit of bytes such as 1Mi"
	Divisor *resource.Quantity `json:"divisor,omitempty"`
}

// KeySelector selects a key of a ConfigMap or Secret in the ReplicaSet's namespace.
type KeySelector struct {
	// name of the object.
	// +required
	// +kubebuilder:validation:MinLength=1
	Name ObjectName `json:"name"`

	// key to select.
	// +required
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[-._a-zA-Z0-9]+$`
	Key string `json:"key"`

	// optional lets the container start without the object or key.
	// +optional
	Optional bool `json:"optional,omitempty"`
}
