package v1alpha1

// ConfigStatus describes the cluster's broker configs.
// +structType=atomic
type ConfigStatus struct {
	// appliedGeneration is the latest metadata.generation with which the committed configs have matched.
	// +optional
	AppliedGeneration int64 `json:"appliedGeneration,omitempty"`

	// managedKeys lists the cluster-wide broker configs that follow spec.config. The operator resets one that leaves the
	// spec, and then removes it from this list. It never changes a config that is not listed.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MaxLength=128
	ManagedKeys []string `json:"managedKeys,omitempty"`

	// withoutEffect lists the configs that spec.config or a Kafka client has set and that mean nothing in Highwater, such
	// as num.io.threads.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MaxLength=128
	WithoutEffect []string `json:"withoutEffect,omitempty"`
}
