package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// QuorumStorageSpec configures the volume of a dedicated voter.
type QuorumStorageSpec struct {
	// size is the requested volume size. It can be increased if the storage class allows volume expansion, and
	// decreased down to status.volumes.voterSize. A lower size requires spec.storage.updatePolicy Replace.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Mi')) && !quantity(string(self)).isGreaterThan(quantity('8Ei')))",optionalOldSelf=true,message="size must be above 0, from 1Mi to 8Ei: write a size like 500Mi, 10Gi or 10G (no trailing B; m means thousandths of a byte)"
	Size resource.Quantity `json:"size"`

	// storageClassName is the StorageClass of the volume. Defaults to that of the brokers. Once a voter has a volume,
	// a change requires spec.storage.updatePolicy Replace.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	StorageClassName *string `json:"storageClassName,omitempty"`
}

// StorageSpec configures the volume of a broker.
type StorageSpec struct {
	// size is the requested volume size. It can be increased if the storage class allows volume expansion, and
	// decreased down to status.volumes.brokerSize. A lower size requires updatePolicy Replace.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Mi')) && !quantity(string(self)).isGreaterThan(quantity('8Ei')))",optionalOldSelf=true,message="size must be above 0, from 1Mi to 8Ei: write a size like 500Mi, 10Gi or 10G (no trailing B; m means thousandths of a byte)"
	Size resource.Quantity `json:"size"`

	// storageClassName is the StorageClass of the volume. Defaults to the Kubernetes cluster's default StorageClass.
	// Once a broker has a volume, a change requires updatePolicy Replace.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	StorageClassName *string `json:"storageClassName,omitempty"`

	// retention controls whether the PVCs of brokers and voters are kept (Retain) or deleted with all their records
	// (Delete) when the ReplicaSet is deleted. It also applies to the PVC of a node that is removed by scaling
	// down. With Retain, the API server rejects the deletion of the namespace. Defaults to Retain.
	// +optional
	Retention *VolumeRetention `json:"retention,omitempty"`

	// updatePolicy controls how the volumes of brokers and voters follow the spec. InPlace only expands them. Replace also
	// replaces those of another storage class or a larger size, one at a time: the operator deletes the PVC, whatever
	// the retention, and the node copies its data from the others. Defaults to InPlace.
	// +optional
	UpdatePolicy VolumeUpdatePolicy `json:"updatePolicy,omitempty"`

	// metadata is added to the PVCs of brokers and voters. A change applies to existing PVCs, without a restart.
	// +optional
	Metadata *VolumeMetadata `json:"metadata,omitempty"`
}

// VolumeUpdatePolicy controls whether the operator may replace a volume to apply the spec.
// +kubebuilder:validation:Enum=InPlace;Replace
type VolumeUpdatePolicy string

const (
	// VolumesInPlace only expands volumes.
	VolumesInPlace VolumeUpdatePolicy = "InPlace"
	// VolumesReplace also replaces volumes to change their storage class or to shrink them.
	VolumesReplace VolumeUpdatePolicy = "Replace"
)

// VolumeMetadata holds labels and annotations for PVCs. The operator skips and reports keys that are invalid, or that
// Highwater or Kubernetes' volume controllers use.
type VolumeMetadata struct {
	// labels to add to the PVCs.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	Labels map[string]LabelText `json:"labels,omitempty"`

	// annotations to add to the PVCs.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	Annotations map[string]AnnotationText `json:"annotations,omitempty"`
}

// VolumeRetention controls whether a PVC is deleted with its ReplicaSet, or when its node is removed.
// +kubebuilder:validation:Enum=Retain;Delete
type VolumeRetention string

const (
	// VolumesRetain keeps the PVCs.
	VolumesRetain VolumeRetention = "Retain"
	// VolumesDelete deletes the PVCs and all records on them.
	VolumesDelete VolumeRetention = "Delete"
)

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
