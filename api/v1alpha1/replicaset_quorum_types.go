package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// QuorumMode selects which pods are voters of the metadata quorum.
// +kubebuilder:validation:Enum=Dedicated;Combined
type QuorumMode string

const (
	// QuorumDedicated runs the voters in separate pods, with node IDs starting at 1000.
	QuorumDedicated QuorumMode = "Dedicated"
	// QuorumCombined makes some brokers voters too. Losing a majority of them also stops leader elections and
	// partition status updates.
	QuorumCombined QuorumMode = "Combined"
)

// QuorumSpec configures the metadata quorum.
//
// +kubebuilder:validation:XValidation:rule="self.mode == 'Dedicated' || !has(self.storage)",message="quorum.storage requires mode Dedicated: Combined voters use the broker's volume"
// +kubebuilder:validation:XValidation:rule="self.mode == 'Dedicated' || !has(self.resources)",message="quorum.resources requires mode Dedicated: Combined voters use spec.resources"
// +kubebuilder:validation:XValidation:rule="self.mode == 'Dedicated' || !has(self.scheduling)",message="quorum.scheduling requires mode Dedicated: Combined voters use spec.pods"
type QuorumSpec struct {
	// voters is the number of voters (KRaft controllers). It must be odd. After a change, the operator adds or removes
	// voters one at a time. It adds a voter once it has caught up, and removes lagging voters first and the leader
	// last.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=9
	// +kubebuilder:validation:XValidation:rule="self % 2 == 1",message="quorum.voters must be odd"
	Voters int32 `json:"voters"`

	// mode is Dedicated to run the voters in separate pods, or Combined to make some brokers voters too.
	// Immutable.
	// +optional
	// +kubebuilder:default=Dedicated
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="quorum.mode is immutable: create a ReplicaSet with another name, and move the clients and records to it"
	Mode QuorumMode `json:"mode,omitempty"`

	// storage configures the volume of each dedicated voter. Defaults to 1Gi in the brokers' storage class.
	// +optional
	Storage *QuorumStorageSpec `json:"storage,omitempty"`

	// resources sets the compute resources of each dedicated voter. Defaults to spec.resources. A change starts a
	// rolling update of the voters.
	// +optional
	Resources *Resources `json:"resources,omitempty"`

	// scheduling places the dedicated voters. If it is set, even to {}, they inherit none of its fields from spec.pods. A
	// change starts a rolling update of the voters.
	// +optional
	Scheduling *SchedulingSpec `json:"scheduling,omitempty"`

	// snapshots configures metadata snapshots and their retention. A change applies within about 2 minutes, without a
	// restart.
	// +optional
	Snapshots *SnapshotsSpec `json:"snapshots,omitempty"`
}

// SnapshotsSpec configures metadata snapshots and their retention. A node that falls behind the start of the
// leader's metadata log installs a snapshot to catch up.
//
// +kubebuilder:validation:MinProperties=1
type SnapshotsSpec struct {
	// maxNewRecordBytes is the amount of new metadata that triggers a snapshot
	// (metadata.log.max.record.bytes.between.snapshots). Defaults to 20Mi, or 1/32 of the volume if that is less.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki')) && !quantity(string(self)).isGreaterThan(quantity('1Gi')))",optionalOldSelf=true,message="quorum.snapshots.maxNewRecordBytes must be between 1Ki and 1Gi: write a size like 20Mi or 20M (no trailing B; m means thousandths of a byte)"
	MaxNewRecordBytes *resource.Quantity `json:"maxNewRecordBytes,omitempty"`

	// maxInterval is the maximum time between snapshots while there is new metadata
	// (metadata.log.max.snapshot.interval.ms). Defaults to 1h.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$') && duration(self.replace('d', 'h')) >= duration('1s') && duration(self.replace('d', 'h')).getSeconds() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 * 3600 <= 7 * 24 * 3600",message="quorum.snapshots.maxInterval must be between 1s and 168h: write a duration like 90m, 7d or 1d12h (units: ms, s, m, h and whole days d)"
	MaxInterval *Duration `json:"maxInterval,omitempty"`

	// retention limits the stored snapshots and metadata log. The 2 latest snapshots, and the log after the older one,
	// are always kept.
	// +optional
	Retention *SnapshotRetention `json:"retention,omitempty"`
}

// SnapshotRetention limits the metadata that a node keeps.
//
// +kubebuilder:validation:MinProperties=1
type SnapshotRetention struct {
	// size is the combined size of snapshots and log above which the oldest are deleted (metadata.max.retention.bytes).
	// Defaults to 100Mi, or 1/8 of the volume if that is less.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki')) && !quantity(string(self)).isGreaterThan(quantity('1Ti')))",optionalOldSelf=true,message="quorum.snapshots.retention.size must be between 1Ki and 1Ti: write a size like 20Mi or 20M (no trailing B; m means thousandths of a byte)"
	Size *resource.Quantity `json:"size,omitempty"`

	// age is how long a snapshot is kept (metadata.max.retention.ms). Defaults to 7d.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$') && duration(self.replace('d', 'h')) >= duration('1m') && duration(self.replace('d', 'h')).getSeconds() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 * 3600 <= 365 * 24 * 3600",message="quorum.snapshots.retention.age must be between 1m and 8760h: write a duration like 90m, 7d or 1d12h (units: ms, s, m, h and whole days d)"
	Age *Duration `json:"age,omitempty"`
}
