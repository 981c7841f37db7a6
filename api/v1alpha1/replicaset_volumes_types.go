package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// QuorumStorageSpec configures the volume of a dedicated voter.
type QuorumStorageSpec struct {
	// size is the requested volume size. It can be increased if the storage class allows volume expansion, and
	// decreased down to status.volumes.voterSize.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Mi')) && !quantity(string(self)).isGreaterThan(quantity('8Ei')))",optionalOldSelf=true,message="size must be above 0, from 1Mi to 8Ei: write a size like 500Mi, 10Gi or 10G (no trailing B; m means thousandths of a byte)"
	Size resource.Quantity `json:"size"`

	// storageClassName is the StorageClass of the volume. Defaults to that of the brokers. Immutable once a voter has
	// a volume.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	StorageClassName *string `json:"storageClassName,omitempty"`
}

// StorageSpec configures the volume of a broker.
type StorageSpec struct {
	// size is the requested volume size. It can be increased if the storage class allows volume expansion, and
	// decreased down to status.volumes.brokerSize.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Mi')) && !quantity(string(self)).isGreaterThan(quantity('8Ei')))",optionalOldSelf=true,message="size must be above 0, from 1Mi to 8Ei: write a size like 500Mi, 10Gi or 10G (no trailing B; m means thousandths of a byte)"
	Size resource.Quantity `json:"size"`

	// storageClassName is the StorageClass of the volume. Defaults to the Kubernetes cluster's default StorageClass.
	// Immutable once a broker has a volume.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	StorageClassName *string `json:"storageClassName,omitempty"`

	// retention controls whether the PVCs of brokers and voters are kept (Retain) or deleted with all their records
	// (Delete) when the ReplicaSet is deleted. It also applies to the PVC of a node that is removed by scaling
	// down. Defaults to Retain.
	// +optional
	Retention *VolumeRetention `json:"retention,omitempty"`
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
