package v1alpha1

// Event reasons that concern consumer groups.
const (
	// EventOffsetsFactorChanging (ReplicaSet, Normal): the operator started to raise or lower the replication factor of
	// __consumer_offsets to match the number of brokers.
	EventOffsetsFactorChanging = "OffsetsFactorChanging"
	// EventOffsetsMinISRChanged (ReplicaSet, Normal): the operator set the min ISR of __consumer_offsets to 2, or reset it
	// to the cluster's default.
	EventOffsetsMinISRChanged = "OffsetsMinISRChanged"
)
