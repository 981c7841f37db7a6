package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// AutomaticRebalance limits the moves that the operator starts by itself.
type AutomaticRebalance struct {
	// maxBytesPerDay limits the size of the replicas that are copied per day in UTC, such as 500Gi. With 0, only
	// leaderships move. Requested rebalances and scale-downs do not count.
	// +required
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:XValidation:rule="type(self) != int || self >= 0",message="maxBytesPerDay cannot be negative: write a size like 500Gi, or 0 to move only leaderships"
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:Pattern=`^[0-9]+(([.][0-9]+)?([kMGTPE]|[KMGTPE]i)|[0-9]{9}m)?$`
	MaxBytesPerDay resource.Quantity `json:"maxBytesPerDay"`

	// inMaintenanceWindows starts moves only during the windows of updateStrategy.maintenance, if that is set.
	// +optional
	InMaintenanceWindows bool `json:"inMaintenanceWindows,omitempty"`
}

// OverloadStatus describes a broker that stays well above the others. It is updated only when it is off by 20%.
type OverloadStatus struct {
	// broker is the broker's ID.
	// +required
	Broker int32 `json:"broker"`

	// volume is true if the excess is in the stored bytes, and false if it is in the traffic.
	// +optional
	Volume bool `json:"volume,omitempty"`

	// percentOfMean compares the broker with the mean of all brokers.
	// +required
	PercentOfMean int32 `json:"percentOfMean"`

	// partitions names those that contribute most.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=3
	// +kubebuilder:validation:items:MaxLength=260
	Partitions []string `json:"partitions,omitempty"`

	// reason is that of the Balanced condition.
	// +required
	// +kubebuilder:validation:MaxLength=64
	Reason string `json:"reason"`
}

// ReliefStatus is the part of a rebalance that relieves busy brokers and full volumes.
type ReliefStatus struct {
	// generation is that of the spec for which the moves were planned.
	// +required
	Generation int64 `json:"generation"`

	// moves are the current batch. The operator records them before it starts them.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	Moves []PlannedMove `json:"moves,omitempty"`
}

// PlannedMove is a reassignment that starts only if the partition has not changed since it was planned.
type PlannedMove struct {
	// topic is the name of the Kafka topic.
	// +required
	// +kubebuilder:validation:MaxLength=249
	Topic string `json:"topic"`

	// index is the partition's index.
	// +required
	Index int32 `json:"index"`

	// partitionEpoch is the partition's epoch before the move.
	// +required
	PartitionEpoch int32 `json:"partitionEpoch"`

	// replicas is the new assignment, with the preferred leader first.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1000
	Replicas []int32 `json:"replicas"`
}

// RebalanceBudgetStatus is the used part of spec.rebalance.automatic.maxBytesPerDay.
type RebalanceBudgetStatus struct {
	// day is the last date in UTC with an automatic copy, such as 2026-01-31.
	// +required
	// +kubebuilder:validation:MaxLength=10
	Day string `json:"day"`

	// usedBytes is the size of the copies that were planned on that day.
	// +required
	UsedBytes int64 `json:"usedBytes"`
}
