package v1alpha1

// Routed reports whether the operator creates routes for a listener of this type. The type is then also their kind.
func (t ListenerType) Routed() bool { return t == ListenerTLSRoute || t == ListenerRoute }

// RouteParent names a Gateway or another parent of TLSRoutes, as the Gateway API's ParentReference does.
type RouteParent struct {
	// group is the parent's API group. Defaults to gateway.networking.k8s.io.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Group string `json:"group,omitempty"`

	// kind is the parent's kind, such as ListenerSet. Defaults to Gateway.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Kind string `json:"kind,omitempty"`

	// namespace is the parent's namespace. Defaults to that of the ReplicaSet.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespace string `json:"namespace,omitempty"`

	// name is the parent's name.
	// +required
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	Name string `json:"name"`

	// sectionName selects one of the parent's listeners by name.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	SectionName string `json:"sectionName,omitempty"`

	// port selects the parent's listeners by port. It does not change the advertised port.
	// +optional
	Port PortNumber `json:"port,omitempty"`
}
