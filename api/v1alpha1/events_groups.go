package v1alpha1

// Event reasons that concern consumer groups, queues and transactions.
const (
	// EventOffsetsFactorChanging (ReplicaSet, Normal): the operator started to raise or lower the replication factor of
	// __consumer_offsets or __transaction_state to match the number of brokers.
	EventOffsetsFactorChanging = "OffsetsFactorChanging"
	// EventOffsetsMinISRChanged (ReplicaSet, Normal): the operator reset the min ISR of __consumer_offsets or
	// __transaction_state from 2 to the cluster's default.
	EventOffsetsMinISRChanged = "OffsetsMinISRChanged"
	// EventTransactionVersionChanged (ReplicaSet, Normal or Warning): the level of the feature transaction.version changed.
	// It is a warning if a Kafka client lowered the level.
	EventTransactionVersionChanged = "TransactionVersionChanged"
	// EventQueuesChanged (ReplicaSet, Normal): share groups were enabled or disabled.
	EventQueuesChanged = "QueuesChanged"
	// EventQueueBlocked (Topic, Warning): the condition QueueBlocked became True, or its reason changed.
	EventQueueBlocked = "QueueBlocked"
	// EventQueueUnblocked (Topic, Normal): the condition QueueBlocked became False.
	EventQueueUnblocked = "QueueUnblocked"
)
