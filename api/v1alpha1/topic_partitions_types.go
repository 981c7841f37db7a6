package v1alpha1

// MaxWorstPartitions is the maximum length of a Topic's status.worstPartitions.
const MaxWorstPartitions = 8

// PartitionObjects controls whether the operator creates Partition objects.
// +kubebuilder:validation:Enum=All;None
type PartitionObjects string

const (
	// PartitionObjectsAll creates a Partition for each partition.
	PartitionObjectsAll PartitionObjects = "All"
	// PartitionObjectsNone creates no Partitions, and deletes those that are not pinned.
	PartitionObjectsNone PartitionObjects = "None"
)

// PartitionManager is the kind of object that manages the topic of a Partition.
// +kubebuilder:validation:Enum=Topic
type PartitionManager string

// ManagedByTopic marks a Partition that a user has created to watch or pin one partition of a Topic.
const ManagedByTopic PartitionManager = "Topic"

// UnhealthyPartition is a partition of a Topic that has a problem.
type UnhealthyPartition struct {
	// index is the partition number.
	// +required
	Index int32 `json:"index"`

	// leader is the broker ID of the partition leader, or -1 if there is no leader.
	// +required
	Leader int32 `json:"leader"`

	// assignment lists the brokers that host a replica.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Assignment []int32 `json:"assignment,omitempty"`

	// isr lists the in-sync replicas.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	ISR []int32 `json:"isr,omitempty"`

	// problems lists the abnormal conditions that a Partition object would show, the most severe first.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Problems []PartitionProblem `json:"problems"`
}

// PartitionProblem is an abnormal condition of one partition.
type PartitionProblem struct {
	// type is the condition's type, such as InSync.
	// +required
	// +kubebuilder:validation:MaxLength=64
	Type string `json:"type"`

	// reason is the condition's reason.
	// +required
	// +kubebuilder:validation:MaxLength=64
	Reason string `json:"reason"`

	// message describes the problem.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
}
