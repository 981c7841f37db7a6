package v1alpha1

// Event reasons that concern consumer groups and transactions.
const (
	// EventOffsetsFactorChanging (ReplicaSet, Normal): the operator started to raise or lower the replication factor of
	// __consumer_offsets or __transaction_state to match the number of brokers.
	EventOffsetsFactorChanging = "OffsetsFactorChanging"
	// EventOffsetsMinISRChanged (ReplicaSet, Normal): the operator set the min ISR of __consumer_offsets or
	// __transaction_state to 2, or reset it to the cluster's default.
	EventOffsetsMinISRChanged = "OffsetsMinISRChanged"
	// EventTransactionVersionChanged (ReplicaSet, Normal or Warning): the level of the feature transaction.version changed.
	// It is a warning if a Kafka client lowered the level.
	EventTransactionVersionChanged = "TransactionVersionChanged"
)
