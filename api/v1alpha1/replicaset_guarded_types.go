package v1alpha1

// GuardedStatus records the settings whose removal from the spec could delete records, lower durability or widen access.
// +structType=atomic
type GuardedStatus struct {
	// settings has their values in force, as JSON. A ReplicaSet's PVCs have a copy, for one that adopts them.
	// ---
	// An object would repeat the rules of the spec, for which the CRD's CEL cost budget has no room.
	// +required
	// +kubebuilder:validation:MaxLength=1572864
	Settings string `json:"settings"`

	// held lists the fields that the spec omits and that stay in force.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MaxLength=256
	Held []string `json:"held,omitempty"`
}
