package v1alpha1

// VolumesStatus describes the bound volumes of a ReplicaSet. The size of a volume is its capacity, or the request of its
// PVC if that is less.
// +structType=atomic
type VolumesStatus struct {
	// brokerSize is the size of the smallest volume of a broker. It is unset while no broker has one.
	// +optional
	// +kubebuilder:validation:MaxLength=32
	BrokerSize string `json:"brokerSize,omitempty"`

	// voterSize is the size of the smallest volume of a dedicated voter. It is unset while no dedicated voter has one.
	// +optional
	// +kubebuilder:validation:MaxLength=32
	VoterSize string `json:"voterSize,omitempty"`
}
