package v1alpha1

// Event reasons. The operator emits events on state transitions and does not repeat them after a restart.
const (
	// EventISRShrunk (Partition and Topic, Warning): replicas left the ISR; the message gives the replicas, the cause and their
	// lag.
	EventISRShrunk = "ISRShrunk"
	// EventISRExpanded (Partition and Topic, Normal): replicas joined the ISR.
	EventISRExpanded = "ISRExpanded"
	// EventISRFlapping (Partition, Warning): a replica left the ISR 3 times within 10 minutes. Until ISRSettled, its
	// ISR changes emit no events and update the status only every 30s.
	EventISRFlapping = "ISRFlapping"
	// EventISRSettled (Partition, Normal): the ISR has been stable for 10 minutes after ISRFlapping; the message gives
	// the replica's state and how often it left.
	EventISRSettled = "ISRSettled"
	// EventUnderMinISR (Partition and Topic, Warning): the ISR fell below minInSyncReplicas, so writes with acks=all are
	// rejected.
	EventUnderMinISR = "UnderMinISR"
	// EventMinISRRestored (Partition and Topic, Normal): the ISR reached minInSyncReplicas, so writes with acks=all are accepted
	// again.
	EventMinISRRestored = "MinISRRestored"
	// EventLeaderElected (Partition and Topic, Normal): the partition has a new leader.
	EventLeaderElected = "LeaderElected"
	// EventUncleanLeaderElected (Partition and Topic, Warning): the new leader was in neither the ISR nor the ELR, so
	// acknowledged records may be lost. The message starts with LastKnownLeader if the previous leader was elected
	// because both were empty. Otherwise the new leader's log extended the previous leader's, uncleanLeaderElection
	// allowed the election, or an administrator requested it.
	EventUncleanLeaderElected = "UncleanLeaderElected"
	// EventLeaderTooSlow (Partition, Warning): leadership moved to another in-sync replica because the leader's disk
	// was much slower than its followers'. The broker stays in the ISR while it keeps up, and can regain preferred
	// leadership 5 minutes after its last slow append.
	EventLeaderTooSlow = "LeaderTooSlow"
	// EventLeaderLost (Partition and Topic, Warning): the partition has no leader.
	EventLeaderLost = "LeaderLost"
	// EventReassignmentStarted (Partition and Topic, Normal): a reassignment started or its target changed; the message lists the
	// replicas being added and removed.
	EventReassignmentStarted = "ReassignmentStarted"
	// EventReassignmentCompleted (Partition, Normal): a reassignment completed, and the removed replicas left the
	// assignment and the ISR; the message gives the duration.
	EventReassignmentCompleted = "ReassignmentCompleted"
	// EventReassignmentCancelled (Partition, Normal): a reassignment was cancelled, and the partition has its previous
	// replicas.
	EventReassignmentCancelled = "ReassignmentCancelled"
	// EventReplicaRemoved (Partition, Normal): a broker deleted the data of a removed replica.
	EventReplicaRemoved = "ReplicaRemoved"
	// EventReplicaDamaged (Partition and Topic, Warning): a replica has corrupt records; the message gives the offsets and the
	// recovery state.
	EventReplicaDamaged = "ReplicaDamaged"
	// EventReplicaRefilled (Partition, Normal): a corrupt replica was repaired with a copy from another replica or the bucket.
	EventReplicaRefilled = "ReplicaRefilled"
	// EventCompactionProblem (Partition and Topic, Warning): the condition Compacted became False or changed its reason; the
	// message gives the reason, the broker and the cause.
	EventCompactionProblem = "CompactionProblem"
	// EventSizeLimitReached (Topic, Warning): the condition Full became True.
	EventSizeLimitReached = "SizeLimitReached"
	// EventTransactionOverdue (Partition and Topic, Warning): the condition TransactionOverdue became True, or its transaction or cause
	// changed.
	EventTransactionOverdue = "TransactionOverdue"
	// EventTransactionResolved (Partition and Topic, Normal): the condition TransactionOverdue became False.
	EventTransactionResolved = "TransactionResolved"
	// EventPartitionCreated (Partition, Normal): the operator created the partition.
	EventPartitionCreated = "PartitionCreated"
	// EventPartitionAdopted (Partition, Normal): the Partition adopted an existing partition.
	EventPartitionAdopted = "PartitionAdopted"
	// EventSpecNotApplied (Partition and ReplicaSet and Topic, Warning): the spec was rejected, or part of it has no effect; the message gives the cause.
	// On a ReplicaSet, the message starts with the condition reason, such as ScaleDownBlocked or RollStalled.
	EventSpecNotApplied = "SpecNotApplied"
	// EventUnmanagedConfig (Partition and Topic, Warning): a promoted topic has configs from its source that the spec does not set; they stay in force.
	EventUnmanagedConfig = "UnmanagedConfig"
	// EventDriftReverted (Partition and ReplicaSet and Topic, Warning): another client changed a topic config, a broker config or the replicas
	// in a way that contradicts the spec, and the operator reverts the change; the message names the values.
	EventDriftReverted = "DriftReverted"
	// EventTopicCreated (Topic, Normal): the operator created the Kafka topic with all its partitions.
	EventTopicCreated = "TopicCreated"
	// EventTopicAdopted (Topic, Normal): the Topic adopted an existing Kafka topic.
	EventTopicAdopted = "TopicAdopted"
	// EventClusterReplaced (Partition and Topic, Warning): the ReplicaSet runs a cluster with another id, which lacks the
	// records of the previous one. The operator creates or adopts the topic there.
	EventClusterReplaced = "ClusterReplaced"
	// EventPartitionsAdded (Topic, Normal): the partition count of the Kafka topic increased.
	EventPartitionsAdded = "PartitionsAdded"
	// EventTopicKept (Partition and Topic, Normal or Warning): the object was deleted and its Kafka topic was not; the message gives the
	// cause. It is a Warning if a requested deletion was skipped.
	EventTopicKept = "TopicKept"
	// EventTopicDeleted (Partition and Topic, Normal): the Kafka topic was deleted with its Topic or its last Partition.
	EventTopicDeleted = "TopicDeleted"
	// EventDeletedByClient (Topic and ReplicaSet, Normal or Warning): a Kafka client deleted a topic, records or a group; the message
	// names its principal and address. It is a Warning for a topic.
	EventDeletedByClient = "DeletedByClient"
	// EventQuorumLeaderChanged (ReplicaSet, Normal): the metadata quorum elected a new leader.
	EventQuorumLeaderChanged = "QuorumLeaderChanged"
	// EventQuorumLeaderLost (ReplicaSet, Warning): the metadata quorum has no leader.
	EventQuorumLeaderLost = "QuorumLeaderLost"
	// EventVoterAdded (ReplicaSet, Normal): a voter was added to the metadata quorum.
	EventVoterAdded = "VoterAdded"
	// EventVoterRemoved (ReplicaSet, Normal): a voter was removed from the metadata quorum.
	EventVoterRemoved = "VoterRemoved"
	// EventVoterReplaced (ReplicaSet, Warning): the operator recreated a voter's deleted PVC; the voter rejoins the
	// quorum once it has caught up.
	EventVoterReplaced = "VoterReplaced"
	// EventNodeRetired (ReplicaSet, Normal): the operator deleted the pod of a node that is being removed or whose volume
	// is being replaced.
	EventNodeRetired = "NodeRetired"
	// EventNodeStopping (ReplicaSet, Normal): the operator deleted a pod for a rolling update or for hibernation.
	EventNodeStopping = "NodeStopping"
	// EventRollStarted (ReplicaSet, Normal): a rolling update started.
	EventRollStarted = "RollStarted"
	// EventRollPaused (ReplicaSet, Normal): spec.paused holds back an operation.
	EventRollPaused = "RollPaused"
	// EventRollCompleted (ReplicaSet, Normal): all nodes run the current spec and have rejoined the cluster; the message
	// gives the duration.
	EventRollCompleted = "RollCompleted"
	// EventUpgradeFinalized (ReplicaSet, Normal): the format version was raised, so the nodes can no longer be rolled back to an earlier release.
	EventUpgradeFinalized = "UpgradeFinalized"
	// EventOutageExpected (ReplicaSet, Warning): a node is being stopped although it is the only voter, or hosts a
	// partition whose replication factor is not above its min ISR.
	EventOutageExpected = "OutageExpected"
	// EventBrokerRemoved (ReplicaSet, Normal): the operator removed a broker that the spec no longer has.
	EventBrokerRemoved = "BrokerRemoved"
	// EventRebalanceStarted (ReplicaSet, Normal): a rebalance started its first reassignments.
	EventRebalanceStarted = "RebalanceStarted"
	// EventRebalanceCompleted (ReplicaSet, Normal): a rebalance has nothing left to move; the message gives the duration.
	EventRebalanceCompleted = "RebalanceCompleted"
	// EventClockSkewed (ReplicaSet, Warning): a node's clock differs from the cluster's time, or no other node confirms it.
	EventClockSkewed = "ClockSkewed"
	// EventBrokerOverloaded (ReplicaSet, Warning): the traffic or the volume of a broker is well above the others.
	EventBrokerOverloaded = "BrokerOverloaded"
	// EventRouteUnreachable (ReplicaSet, Warning): the operator reaches no broker at an address of a TLSRoute or Route.
	EventRouteUnreachable = "RouteUnreachable"
	// EventVolumeRetired (ReplicaSet, Normal): the operator deleted a stopped node's PVC to change its storage class or size.
	EventVolumeRetired = "VolumeRetired"
	// EventVolumeTerminating (ReplicaSet, Warning): a node's PVC is being deleted, and its data is destroyed when its pod
	// stops.
	EventVolumeTerminating = "VolumeTerminating"
	// EventVolumeReplaced (ReplicaSet, Warning): the operator recreated a broker's deleted PVC; the message names any
	// partitions that lost records.
	EventVolumeReplaced = "VolumeReplaced"
	// EventQuorumRecoveryStarted (ReplicaSet, Warning): a voter is starting a new quorum because an administrator
	// requested it.
	EventQuorumRecoveryStarted = "QuorumRecoveryStarted"
	// EventPodForceDeleted (ReplicaSet, Warning): the operator force-deleted a terminating pod whose Kubernetes node is
	// gone or tainted out-of-service.
	EventPodForceDeleted = "PodForceDeleted"
	// EventNodeFenced (ReplicaSet, Warning): the controller fenced a broker because it missed its heartbeats, stopped
	// or lost its data directory.
	EventNodeFenced = "NodeFenced"
	// EventNodeUnfenced (ReplicaSet, Normal): the controller unfenced a broker.
	EventNodeUnfenced = "NodeUnfenced"
	// EventLogDirOffline (ReplicaSet, Warning): a node cannot use its data directory; the message gives the cause and
	// the remedy.
	EventLogDirOffline = "LogDirOffline"
	// EventLogDirOnline (ReplicaSet, Normal): a node's data directory is back online.
	EventLogDirOnline = "LogDirOnline"
	// EventSnapshotInstallStarted (ReplicaSet, Normal): a node fell behind the start of the leader's metadata log and
	// is installing a snapshot. Emitted once per install, even across restarts.
	EventSnapshotInstallStarted = "SnapshotInstallStarted"
	// EventSnapshotInstalled (ReplicaSet, Normal): a node finished a snapshot install and applied the metadata that was
	// committed when it started; the message gives the snapshot, its size and the duration.
	EventSnapshotInstalled = "SnapshotInstalled"
	// EventSnapshotInstallFailed (ReplicaSet, Warning): a snapshot download failed; the message gives the cause and
	// whether the node retries. Emitted once per install and cause.
	EventSnapshotInstallFailed = "SnapshotInstallFailed"
	// EventSnapshotInstallStalled (ReplicaSet, Warning): a snapshot install has reported no progress for 40s; the
	// message gives the bytes received. Emitted once per stall.
	EventSnapshotInstallStalled = "SnapshotInstallStalled"
	// EventMetadataLoadStalled (ReplicaSet, Warning): a starting node that loads its metadata has reported no progress
	// for 40s. Emitted once per stall.
	EventMetadataLoadStalled = "MetadataLoadStalled"
	// EventLogRecoveryStalled (ReplicaSet, Warning): a broker that opens its logs has reported no progress for 40s.
	// Emitted once per stall.
	EventLogRecoveryStalled = "LogRecoveryStalled"
	// EventPodReplaced (ReplicaSet, Warning): the operator deleted a terminated pod in order to recreate it.
	EventPodReplaced = "PodReplaced"
	// EventVolumeAdopted (ReplicaSet, Normal): the ReplicaSet adopted a retained or restored PVC.
	EventVolumeAdopted = "VolumeAdopted"
	// EventResourceRejected (ReplicaSet, Warning): the API server rejected a write to a child object; the message quotes
	// the cause.
	EventResourceRejected = "ResourceRejected"
)
