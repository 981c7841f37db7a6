package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// TieringMode is how a topic uses the bucket.
// +kubebuilder:validation:Enum=Enabled;ReadOnly;DeleteRemoteData
// +kubebuilder:validation:MaxLength=16
type TieringMode string

const (
	// TieringEnabled uploads records, and deletes their local copies after the local retention.
	TieringEnabled TieringMode = "Enabled"
	// TieringReadOnly stops uploading. What was uploaded stays readable.
	TieringReadOnly TieringMode = "ReadOnly"
	// TieringDeleteRemoteData ends tiering, and deletes the records that are only in the bucket.
	TieringDeleteRemoteData TieringMode = "DeleteRemoteData"
)

// Tiering keeps a topic's older records in the ReplicaSet's bucket.
//
// +kubebuilder:validation:XValidation:rule="!has(self.localRetention) || !has(self.mode) || self.mode == 'Enabled'",message="localRetention applies only in the mode Enabled: remove it"
type Tiering struct {
	// mode is Enabled, the default, to upload records (remote.storage.enable). ReadOnly stops uploading, also for the
	// backup, and keeps what was uploaded readable (remote.log.copy.disable). DeleteRemoteData ends tiering and deletes
	// the records that are only in the bucket (remote.log.delete.on.disable).
	// +optional
	Mode TieringMode `json:"mode,omitempty"`

	// localRetention limits the uploaded records that the brokers also keep on their volumes. It must not exceed retention,
	// which is the default.
	// +optional
	LocalRetention *LocalRetention `json:"localRetention,omitempty"`
}

// LocalRetention limits the age and size of the local part of a tiered log.
// +kubebuilder:validation:MinProperties=1
type LocalRetention struct {
	// time is how long an uploaded segment stays on the volume after its newest record (local.retention.ms), such as 6h.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$') && duration(self.replace('d', 'h')) >= duration('1s')",message="localRetention.time must be at least 1s and below 100000d: write a duration like 90m, 7d or 1d12h (units: ms, s, m, h and whole days d)"
	Time *Duration `json:"time,omitempty"`

	// size is the local size per partition above which the oldest uploaded segments leave the volume
	// (local.retention.bytes), such as 500Mi.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki')) && !quantity(string(self)).isGreaterThan(quantity('1Ei'))",message="localRetention.size must be between 1Ki and 1Ei: write a size like 500Mi, 10Gi or 10G (no trailing B; m means thousandths of a byte)"
	Size *resource.Quantity `json:"size,omitempty"`
}
