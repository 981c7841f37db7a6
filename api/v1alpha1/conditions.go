package v1alpha1

// Condition types of a Partition. Every status has all of them, except Compacted, TransactionOverdue, CaughtUp and
// UploadsCurrent. True is healthy, except for TransactionOverdue, and for Reassigning, where it means that an operation is in
// progress.
const (
	// PartitionAccepted indicates whether this object manages the partition and the cluster has accepted its spec.
	PartitionAccepted = "Accepted"
	// PartitionReady indicates whether the Partition is accepted and has a leader. It does not reflect the ISR.
	PartitionReady = "Ready"
	// PartitionInSync indicates whether all replicas are in the ISR.
	PartitionInSync = "InSync"
	// PartitionMinISRSatisfied indicates whether the ISR is large enough for writes with acks=all.
	PartitionMinISRSatisfied = "MinISRSatisfied"
	// PartitionIntact indicates whether all replicas are free of known corruption.
	PartitionIntact = "Intact"
	// PartitionReassigning indicates whether a reassignment is in progress. It reports the progress, or the result of
	// the last reassignment.
	// If it stays Unknown, check Accepted: the controller may have rejected the request.
	PartitionReassigning = "Reassigning"
	// PartitionCompacted indicates whether log compaction keeps up on all replicas. It is present only if the effective
	// cleanup.policy includes compact, and does not affect readiness. Its message names the broker with the most severe
	// problem, and the cause. Each broker reports up to 1,000 problems, the most severe first.
	PartitionCompacted = "Compacted"
	// PartitionTransactionOverdue indicates that a transaction which should have ended holds back the last stable offset, so
	// read_committed consumers wait. It is absent until it first becomes True, and does not affect readiness. Its message
	// names the producer and, if it is known, the transactional id. Each broker reports up to 1,000 partitions.
	// The id is cut to 80 characters. The condition outlasts leader changes and restarts, and becomes False about 5 s
	// after the transaction has ended.
	PartitionTransactionOverdue = "TransactionOverdue"
)

// Condition types of a ReplicaSet. Every status has all of them. True is healthy, except for Progressing and
// SnapshotInstalling, where it means that an operation is in progress.
const (
	// ReplicaSetReady indicates whether the metadata quorum and all brokers are available.
	ReplicaSetReady = "Ready"
	// ReplicaSetQuorumAvailable indicates whether the metadata quorum has a leader.
	ReplicaSetQuorumAvailable = "QuorumAvailable"
	// ReplicaSetReplicasAvailable indicates whether all brokers are registered, unfenced and past their readiness gates.
	ReplicaSetReplicasAvailable = "ReplicasAvailable"
	// ReplicaSetPartitionsInSync indicates whether all replicas of all partitions are in sync.
	ReplicaSetPartitionsInSync = "PartitionsInSync"
	// ReplicaSetProgressing indicates whether part of the spec is not applied yet, and why.
	ReplicaSetProgressing = "Progressing"
	// ReplicaSetSnapshotInstalling indicates whether any node is installing a metadata snapshot because it fell behind
	// the start of the leader's log. Such a node can vote, but serves no partitions until it finishes.
	ReplicaSetSnapshotInstalling = "SnapshotInstalling"
	// ReplicaSetBalanced indicates whether replicas and preferred leaders are spread evenly over the brokers and racks.
	// It does not affect readiness.
	// It tolerates the differences that random placement explains. After a scale-down, it reports
	// any uneven failover that a rebalance would repair.
	// It is also False while the measured traffic or the volume of a broker is well above the others, and a rebalance would help.
	ReplicaSetBalanced = "Balanced"
	// ReplicaSetSecured indicates whether all connections are encrypted and authenticated, and ACLs are enforced. Its
	// message lists every gap. It does not affect readiness.
	ReplicaSetSecured = "Secured"
	// ReplicaSetCertificatesValid indicates whether all certificates are valid and renewed in time. It does not affect
	// readiness.
	ReplicaSetCertificatesValid = "CertificatesValid"
)

// Condition types of a Topic. Every status has all of them, except Compacted, TransactionOverdue, QueueBlocked, Full and
// UploadsCurrent. Each but QueueBlocked and Full summarizes the Partition condition of the same type over all partitions, and
// its message lists the affected indexes.
const (
	// TopicAccepted indicates whether this object manages the Kafka topic, and its partition count and settings are in
	// force.
	// With InvalidSpec, no part of the spec is applied. If only the partition count or the replication factor is
	// rejected, the other settings still take effect. After Refused, the operator retries every 10 s.
	TopicAccepted = "Accepted"
	// TopicReady indicates whether the Topic is accepted and all its partitions have a leader. It does not reflect the ISR.
	TopicReady = "Ready"
	// TopicInSync indicates whether all replicas of all partitions are in the ISR.
	TopicInSync = "InSync"
	// TopicMinISRSatisfied indicates whether all partitions accept writes with acks=all.
	TopicMinISRSatisfied = "MinISRSatisfied"
	// TopicIntact indicates whether all replicas of all partitions are free of known corruption.
	TopicIntact = "Intact"
	// TopicCompacted indicates whether log compaction keeps up on all partitions. It is present only if a partition has it.
	TopicCompacted = "Compacted"
	// TopicTransactionOverdue indicates that a partition has an overdue transaction. It is present only if a partition has it.
	TopicTransactionOverdue = "TransactionOverdue"
	// TopicQueueBlocked indicates that a share group has been held up in a partition for 30 s. It is absent until it
	// first becomes True, and does not affect readiness. Its message names the first such partition, with the group and
	// the offset, and counts the others. Each broker reports up to 1,000 partitions.
	// The group id is cut to 200 bytes. A leader change ends the condition, until the new leader has been held up too.
	TopicQueueBlocked = "QueueBlocked"
	// TopicFull indicates that a partition of a tenant's topic rejects writes at its size limit. It is absent until it
	// first becomes True, follows the brokers within 10 s, and does not affect readiness. Each broker reports up to 1,000 partitions.
	TopicFull = "Full"
	// TopicReassigning indicates whether any partition has a reassignment in progress.
	TopicReassigning = "Reassigning"
)

// Condition types of a User. Every status has all of them.
const (
	// UserAccepted indicates whether this object manages the principal, and its credentials, ACLs and quotas are committed.
	UserAccepted = "Accepted"
	// UserReady indicates whether the User is accepted and its Secret has everything that a client needs to connect.
	UserReady = "Ready"
)

// Condition types of all kinds, for tools that use kstatus, such as Flux. They are derived from the other conditions,
// and at most one of them is True.
const (
	// ConditionReconciling indicates whether the operator is still working towards the spec.
	ConditionReconciling = "Reconciling"
	// ConditionStalled indicates whether the spec cannot be applied until a user changes it or removes an obstacle.
	ConditionStalled = "Stalled"
)

// Condition reasons. ConditionTable lists the condition types and statuses that use each one.
// hack/docgen publishes these comments: the text after "Remedy:" has its own column, and paths under docs/ become links.
const (
	// ReasonAccepted: this object manages its partition, topic or principal, and the cluster matches the spec. Only a Topic shows that for its configs, not its Partitions.
	ReasonAccepted = "Accepted"
	// ReasonPending: the requested change is not committed yet.
	ReasonPending = "Pending"
	// ReasonNotAccepted: the object is not accepted; see the Accepted condition.
	ReasonNotAccepted = "NotAccepted"
	// ReasonInvalidSpec: the spec has an invalid or conflicting value; the message names the field.
	// Remedy: correct that field.
	ReasonInvalidSpec = "InvalidSpec"
	// ReasonReplicaSetNotFound: the referenced ReplicaSet does not exist, is being deleted, or is in another namespace
	// and grants nothing to this one.
	// Remedy: create the ReplicaSet, correct replicaSetRef, or get a grant. See docs/tenants.md.
	ReasonReplicaSetNotFound = "ReplicaSetNotFound"
	// ReasonOutsideGrant: a tenant's object has a name outside its prefix, or exceeds a limit in the ReplicaSet's
	// spec.tenants. On the ReplicaSet, a tenant's namespace was recreated.
	// Remedy: use the tenant's prefix and stay within its limits; confirm a recreated namespace with namespaceUID. See docs/tenants.md.
	ReasonOutsideGrant = "OutsideGrant"
	// ReasonAlreadyClaimed: another object manages the topic or partition: a Topic, or an older Partition with the same
	// index. A Topic also has this reason while standalone Partitions name its Kafka topic, and a User while an older
	// User has the same principal, or other configs for the same group.
	// Remedy: delete this object, or delete the other one to take over.
	ReasonAlreadyClaimed = "AlreadyClaimed"
	// ReasonTooManyPartitions: the Kafka topic has more partitions than spec.partitions, and Kafka cannot remove any.
	// Remedy: raise spec.partitions.
	ReasonTooManyPartitions = "TooManyPartitions"
	// ReasonTopicNotFound: the Partition has managedBy, and no Topic in its namespace manages that partition.
	// Remedy: create or grow the Topic, or recreate the Partition with the right topic and index.
	ReasonTopicNotFound = "TopicNotFound"
	// ReasonWaitingForLowerIndex: a lower index of the topic is missing or not accepted; indexes must be contiguous.
	// Remedy: create or correct that Partition.
	ReasonWaitingForLowerIndex = "WaitingForLowerIndex"
	// ReasonConflictingConfig: a topic-level field differs from the Partition with index 0, or the length of an
	// assignment differs from the replication factor of the owning Topic. On a Mirror, a Topic retains less than the source,
	// or uses a default that differs from it.
	// Remedy: change or remove the value that the message names.
	ReasonConflictingConfig = "ConflictingConfig"
	// ReasonTopicDeletedElsewhere: the topic was deleted outside the operator, which does not recreate it.
	// Remedy: delete the object and apply it again: as a Topic with spec.restore to undo the deletion, or else for an empty topic.
	ReasonTopicDeletedElsewhere = "TopicDeletedElsewhere"
	// ReasonRefused: the active controller rejected the change, or a User has an ACL or a quota that would not be
	// enforced.
	// Remedy: remove the cause in the message, such as too few brokers. The operator retries.
	ReasonRefused = "Refused"
	// ReasonOmissionHeld: the spec omits a setting whose removal would delete records, lower durability, widen access
	// or remove another broker. That setting stays in force, and the rest of the spec is applied.
	// Remedy: restore the setting, or write the value that the message names. See docs/omissions.md.
	ReasonOmissionHeld = "OmissionHeld"
	// ReasonACLsIgnored: the User keeps its access, but its ACLs have no effect, because the cluster ignores ACLs or no
	// token can have its group.
	// Remedy: set the ReplicaSet's field that the message names, or remove spec.acls.
	ReasonACLsIgnored = "ACLsIgnored"
	// ReasonMetadataUnavailable: the operator cannot read the metadata because the quorum has no leader or is
	// unreachable.
	// Remedy: check the ReplicaSet's QuorumAvailable condition.
	ReasonMetadataUnavailable = "MetadataUnavailable"
	// ReasonLeaderElected: a leader is elected.
	ReasonLeaderElected = "LeaderElected"
	// ReasonReadOnlyCopy: the topic serves consumers but rejects producers, because it is a Mirror's copy that has not been promoted.
	// Remedy: to write to it, promote it with the Mirror in the message. Recreate that Mirror if it is gone, as after a restore.
	ReasonReadOnlyCopy = "ReadOnlyCopy"
	// ReasonNoLeader: no leader is elected. The message names the brokers to restore, and status.candidates shows what an
	// unclean election would lose.
	// Remedy: restore the nodes. For a partition, see docs/runbooks.md#highwaterofflinepartitions, and for the quorum,
	// docs/quorum.md#quorum-loss.
	ReasonNoLeader = "NoLeader"
	// ReasonAllInSync: every replica is in sync.
	ReasonAllInSync = "AllInSync"
	// ReasonLagTimeExceeded: the leader removed a follower from the ISR because it lagged for longer than
	// replicaLagTimeMax.
	// Remedy: check the follower's disk, CPU and connection to the leader on port 9094. Remove forgotten throttles; see
	// docs/scaling.md#throttling.
	ReasonLagTimeExceeded = "LagTimeExceeded"
	// ReasonNodeFenced: the controller fenced the broker of a replica.
	// Remedy: check the pod's restarts and its connection to the voters on port 9093.
	ReasonNodeFenced = "NodeFenced"
	// ReasonLogDirOffline: a node cannot use its data directory, for example because the disk is full.
	// Remedy: free space or repair the volume. See docs/storage.md#disk-failures.
	ReasonLogDirOffline = "LogDirOffline"
	// ReasonNodeShuttingDown: the replica left the ISR because its broker shut down on request, as when its pod is deleted.
	// Remedy: wait for it to restart.
	ReasonNodeShuttingDown = "NodeShuttingDown"
	// ReasonOutOfSync: a replica is out of sync, and the operator has not received the cause from the leader.
	// Remedy: run kubectl highwater partition, which queries the brokers.
	ReasonOutOfSync = "OutOfSync"
	// ReasonAllReplicasIntact: no replica has known corruption.
	ReasonAllReplicasIntact = "AllReplicasIntact"
	// ReasonReplicaDamaged: a replica has corrupt records.
	// Remedy: check its disk, and keep the other replicas running. See docs/storage.md#corrupt-records.
	ReasonReplicaDamaged = "ReplicaDamaged"
	// ReasonNoCompactionProblem: no broker reports that compaction has failed, is overdue or keeps expired tombstones.
	ReasonNoCompactionProblem = "NoCompactionProblem"
	// ReasonCompactionFailed: a broker's last compaction failed; it retries after 5 minutes.
	// Remedy: remove the cause in the message, such as corrupt records. See docs/runbooks.md#highwatercompactionstuck.
	ReasonCompactionFailed = "CompactionFailed"
	// ReasonCompactionNoRoom: a broker's volume has too little free space for compaction; it retries after 1 minute.
	// Remedy: expand the volume. See docs/storage.md#expanding-volumes.
	ReasonCompactionNoRoom = "CompactionNoRoom"
	// ReasonCompactionOverdue: records have been due for compaction for 5 minutes by max.compaction.lag.ms, or for 1 hour
	// by min.cleanable.dirty.ratio.
	// Remedy: raise the cleaner's rate limit. See docs/runbooks.md#highwatercompactionoverdue.
	ReasonCompactionOverdue = "CompactionOverdue"
	// ReasonTombstonesHeld: expired tombstones are kept because a replica outside the ISR has not fetched them.
	// Remedy: restore that replica's broker, or reassign the replica.
	ReasonTombstonesHeld = "TombstonesHeld"
	// ReasonNoOverdueTransaction: the leader no longer has the overdue transaction, and no in-sync follower reports one.
	ReasonNoOverdueTransaction = "NoOverdueTransaction"
	// ReasonTransactionHanging: no coordinator has the transaction open for the partition, so it lasts until it is aborted.
	// Remedy: stop the producer and abort the transaction. See docs/transactions.md#abort.
	ReasonTransactionHanging = "TransactionHanging"
	// ReasonCoordinatorDelayed: the transaction is 15 s past its timeout, and its coordinator has not ended it yet.
	// Remedy: make all of the transaction's partitions accept writes.
	ReasonCoordinatorDelayed = "CoordinatorDelayed"
	// ReasonCoordinatorUnavailable: the transaction is 15 s past its timeout, or past the maximum timeout if its own is
	// unknown, and its coordinator does not respond.
	// Remedy: restore the leaders and the min ISR of __transaction_state.
	ReasonCoordinatorUnavailable = "CoordinatorUnavailable"
	// ReasonSizeLimitReached: a partition has reached its tenant's size limit.
	// Remedy: delete records or keys, or raise the tenant's maxRetentionSize. See docs/tenants.md#size-limits-and-compacted-topics.
	ReasonSizeLimitReached = "SizeLimitReached"
	// ReasonWithinSizeLimit: no partition's leader rejects writes at the tenant's size limit.
	ReasonWithinSizeLimit = "WithinSizeLimit"
	// ReasonNoBlockedQueue: no partition's leader reports a blocked queue.
	ReasonNoBlockedQueue = "NoBlockedQueue"
	// ReasonRecordHeld: no consumer finishes one record, and the group has received all that
	// share.partition.max.record.locks allows after it.
	// Remedy: reject the record, or restart the consumer that holds it.
	ReasonRecordHeld = "RecordHeld"
	// ReasonRecordUnreadable: the group's next record is corrupt, or only in a bucket that does not return it.
	// Remedy: repair the partition or the bucket, or reset the group's offset beyond the record.
	ReasonRecordUnreadable = "RecordUnreadable"
	// ReasonDeadLetterFailing: the dead letter of a rejected or exhausted record cannot be stored, so the record stays.
	// Remedy: create or repair the dead-letter topic. See docs/runbooks.md#highwaterqueueblocked.
	ReasonDeadLetterFailing = "DeadLetterFailing"
	// ReasonStateUnavailable: the partition's leader cannot load or store the group's state.
	// Remedy: restore the leaders and the min ISR of __consumer_offsets.
	ReasonStateUnavailable = "StateUnavailable"
	// ReasonMoving: new replicas are catching up; old replicas are removed once all new ones are in sync.
	ReasonMoving = "Moving"
	// ReasonBlocked: the reassignment cannot complete because a target broker is unavailable or the partition has no
	// leader.
	// Remedy: restore the broker, or cancel. See docs/scaling.md#cancelling.
	ReasonBlocked = "Blocked"
	// ReasonNotReassigning: the operator has observed no reassignment since the Partition was created.
	ReasonNotReassigning = "NotReassigning"
	// ReasonReassigned: the last reassignment completed.
	ReasonReassigned = "Reassigned"
	// ReasonCancelled: the last reassignment was cancelled.
	ReasonCancelled = "Cancelled"
	// ReasonEnoughInSync: the ISR has at least the effective minInSyncReplicas.
	ReasonEnoughInSync = "EnoughInSyncReplicas"
	// ReasonNotEnoughInSync: the ISR is smaller than the effective minInSyncReplicas.
	// Remedy: restore the replicas. See docs/runbooks.md#highwaterunderminisr.
	ReasonNotEnoughInSync = "NotEnoughInSyncReplicas"

	// ReasonStarting: the operator is waiting for the cluster to start.
	// Remedy: if it lasts, check the pods and PVCs, and that the operator reaches the voters on port 9095.
	ReasonStarting = "Starting"
	// ReasonObserverDisconnected: the operator cannot reach any voter.
	// Remedy: check NetworkPolicies and cluster DNS. The round trip may take up to 1 s.
	ReasonObserverDisconnected = "ObserverDisconnected"
	// ReasonVotersUnavailable: the quorum has a leader, but some voter pods are not ready.
	// Remedy: repair those pods. See docs/runbooks.md#highwatervotersmissing.
	ReasonVotersUnavailable = "VotersUnavailable"
	// ReasonAllUnfenced: all brokers are unfenced.
	ReasonAllUnfenced = "AllUnfenced"
	// ReasonNodesUnregistered: some brokers have not registered.
	// Remedy: check their pods and their connections to the voters on port 9093.
	ReasonNodesUnregistered = "NodesUnregistered"
	// ReasonNodesFenced: some brokers are fenced or shutting down.
	// Remedy: see docs/runbooks.md#highwaternodesfenced.
	ReasonNodesFenced = "NodesFenced"
	// ReasonReadinessGateUnmet: some brokers run, but a readiness gate keeps their pods out of Services and load balancers.
	// Remedy: check the controller that sets the gate, or correct pods.readinessGates. See
	// docs/pods.md#cloud-load-balancers.
	ReasonReadinessGateUnmet = "ReadinessGateUnmet"
	// ReasonLeadersUnreachable: a broker leads partitions, but the clients of a listener in the status cannot use it.
	// Remedy: let the rolling update finish, or restore the load balancer, route or OIDC provider that the message names.
	ReasonLeadersUnreachable = "LeadersUnreachable"
	// ReasonUnderReplicated: some partitions have out-of-sync replicas.
	// Remedy: see docs/runbooks.md#highwaterunderreplicated.
	ReasonUnderReplicated = "UnderReplicated"
	// ReasonUnderMinISR: some partitions have too few in-sync replicas to accept writes with acks=all.
	// Remedy: see docs/runbooks.md#highwaterunderminisr.
	ReasonUnderMinISR = "UnderMinISR"
	// ReasonOffline: some partitions have no leader.
	// Remedy: see docs/runbooks.md#highwaterofflinepartitions.
	ReasonOffline = "Offline"
	// ReasonAllServing: the metadata quorum and all brokers are available.
	ReasonAllServing = "AllServing"
	// ReasonQuorumUnavailable: the metadata quorum has no leader; see the QuorumAvailable condition.
	ReasonQuorumUnavailable = "QuorumUnavailable"
	// ReasonReplicasUnavailable: some brokers are unavailable; see the ReplicasAvailable condition.
	ReasonReplicasUnavailable = "ReplicasUnavailable"
	// ReasonVolumeIdentityMismatch: existing PVCs cannot be adopted, or none matches spec.adopt.clusterId.
	// Remedy: see docs/backup.md#retained-volumes.
	ReasonVolumeIdentityMismatch = "VolumeIdentityMismatch"
	// ReasonVolumeLost: the PVC of an existing node is missing, or its volume is empty.
	// Remedy: restore the volume or replace it. See docs/replacing.md#a-lost-or-unwanted-volume.
	ReasonVolumeLost = "VolumeLost"
	// ReasonNameTaken: an unrelated object has the name of a child object.
	// Remedy: delete the other object or rename this one. A renamed Topic needs spec.topic; a User can set
	// spec.secret.name instead.
	ReasonNameTaken = "NameTaken"
	// ReasonResourceRejected: the API server rejected a write to a pod, PVC, Service, ConfigMap, PodDisruptionBudget or
	// Partition.
	// Remedy: correct the field, quota, LimitRange or admission policy that the message quotes. The operator retries.
	ReasonResourceRejected = "ResourceRejected"
	// ReasonAddressPending: a Service of an external listener has no address yet. The brokers serve their other listeners.
	// Remedy: check the events of that Service.
	ReasonAddressPending = "AddressPending"
	// ReasonRouteNotAccepted: a listener's TLSRoute or Route is missing or not accepted, or its host is taken or not in the certificate.
	// Remedy: correct the CRD, Gateway, parentRefs, host or certificate that the message names, and check that the controller runs.
	ReasonRouteNotAccepted = "RouteNotAccepted"
	// ReasonSpecNotApplied: a field of the spec is not in force; the message names the field and the cause.
	ReasonSpecNotApplied = "SpecNotApplied"
	// ReasonSettled: the cluster matches the spec.
	ReasonSettled = "Settled"
	// ReasonCreating: pods are being created, or new nodes have not joined the cluster yet.
	ReasonCreating = "Creating"
	// ReasonScalingDown: the operator is reassigning a broker's replicas in order to remove it.
	ReasonScalingDown = "ScalingDown"
	// ReasonScaleDownBlocked: a broker cannot be removed, because a replication factor or an explicit assignment needs it,
	// or because it is in spec.removedBrokers and would leave a single rack. The message names the cause.
	// Remedy: change that, add a broker, or cancel the removal. See docs/scaling.md#scaling-down.
	ReasonScaleDownBlocked = "ScaleDownBlocked"
	// ReasonVotersChanging: the operator is adding or removing voters, one at a time.
	ReasonVotersChanging = "VotersChanging"
	// ReasonVoterCatchingUp: a new voter is catching up with the metadata log.
	ReasonVoterCatchingUp = "VoterCatchingUp"
	// ReasonVoterChangeBlocked: a voter change would leave the quorum without a caught-up majority, or the quorum
	// leader rejected it.
	// Remedy: restore the voters that are down or behind.
	ReasonVoterChangeBlocked = "VoterChangeBlocked"
	// ReasonVolumesGrowing: PVCs are being expanded to the requested size.
	// Remedy: if a PVC stays in FileSystemResizePending, set spec.restartedAt.
	ReasonVolumesGrowing = "VolumesGrowing"
	// ReasonVolumeExpansionRefused: Kubernetes rejected a PVC expansion; the volumes keep their size.
	// Remedy: set allowVolumeExpansion on the StorageClass, or revert the size. The operator retries at least every 30
	// s.
	ReasonVolumeExpansionRefused = "VolumeExpansionRefused"
	// ReasonReplacingVolumes: the operator is replacing volumes, one at a time, to change their storage class or size.
	ReasonReplacingVolumes = "ReplacingVolumes"
	// ReasonVolumeReplacementBlocked: the remaining volumes are kept, because the data would not fit, a partition or the
	// quorum cannot do without them, or the storage class provides no volume; the message has the remedy.
	// Remedy: see docs/replacing.md#changing-the-storage-class-or-shrinking.
	ReasonVolumeReplacementBlocked = "VolumeReplacementBlocked"
	// ReasonAwaitingMaintenanceWindow: restarts or volume replacements wait for the window that the message names.
	// Remedy: wait, or set spec.restartedAt to restart now.
	ReasonAwaitingMaintenanceWindow = "AwaitingMaintenanceWindow"
	// ReasonPodsOutdated: some pods run an older revision of the spec; the message describes the rolling update.
	ReasonPodsOutdated = "PodsOutdated"
	// ReasonRollBlocked: the next restart would endanger the partition or quorum that the message names.
	// Remedy: restore that partition or voter.
	ReasonRollBlocked = "RollBlocked"
	// ReasonRollStalled: a pod with the current spec cannot start, cannot pass a readiness gate or runs a release that is
	// too old for the cluster, so no other pod is restarted.
	// Remedy: check the pod's events, and correct or revert the spec. The operator replaces that pod first.
	ReasonRollStalled = "RollStalled"
	// ReasonRollbackRefused: spec.image has a release that is too old for the cluster or a volume. No data is modified.
	// Remedy: restore spec.image.
	ReasonRollbackRefused = "RollbackRefused"
	// ReasonFullRestartRequired: the nodes run a release that is too old for a rolling update, so no pod is restarted.
	// Remedy: set spec.image to the operator's release, hibernate the cluster and wake it.
	ReasonFullRestartRequired = "FullRestartRequired"
	// ReasonPodStalled: outside a rolling update, a new pod cannot start, or a pod cannot pass a readiness gate or runs a
	// release that is too old for the cluster.
	// Remedy: check the pod's events, and correct the image, the scheduling constraints or the gates.
	ReasonPodStalled = "PodStalled"
	// ReasonRollPaused: spec.paused holds back a restart, volume replacement, scale-down, voter change or rebalance.
	// Remedy: set spec.paused to false.
	ReasonRollPaused = "RollPaused"
	// ReasonNodesRejoining: a node whose pod was replaced is not back in the quorum or its ISRs yet.
	ReasonNodesRejoining = "NodesRejoining"
	// ReasonNodeUnreachable: a pod cannot terminate because its Kubernetes node does not respond.
	// Remedy: see docs/replacing.md#a-lost-kubernetes-node.
	ReasonNodeUnreachable = "NodeUnreachable"
	// ReasonVolumeTerminating: a PVC is being deleted, and its data is destroyed when its pod stops.
	// Remedy: do not delete the pod. See docs/replacing.md#the-only-copy-of-a-partition.
	ReasonVolumeTerminating = "VolumeTerminating"
	// ReasonRebalancing: the operator is reassigning replicas to even out the brokers, or to raise the replication factor
	// of __consumer_offsets or __transaction_state.
	ReasonRebalancing = "Rebalancing"
	// ReasonBalanced: a rebalance by replica and leader counts would change little or nothing.
	ReasonBalanced = "Balanced"
	// ReasonImbalanced: replicas or preferred leaders are spread unevenly; spec.rebalance corrects that.
	// Remedy: run kubectl highwater rebalance. See docs/scaling.md#rebalancing.
	ReasonImbalanced = "Imbalanced"
	// ReasonFullySecured: the nodes require mutual TLS, every listener has TLS and authentication, and ACLs are enforced.
	ReasonFullySecured = "FullySecured"
	// ReasonTLSDisabled: the nodes run release 0.4.0 or earlier without mutual TLS. Upgrading them turns it on.
	ReasonTLSDisabled = "TLSDisabled"
	// ReasonTLSMigrating: rolling updates are turning mutual TLS on.
	ReasonTLSMigrating = "TLSMigrating"
	// ReasonPlaintextListener: a client listener does not use TLS.
	ReasonPlaintextListener = "PlaintextListener"
	// ReasonAnonymousListener: a client listener has no authentication.
	ReasonAnonymousListener = "AnonymousListener"
	// ReasonAuthorizationDisabled: an open cluster ignores ACLs, or they are not in force on all nodes yet.
	ReasonAuthorizationDisabled = "AuthorizationDisabled"
	// ReasonAuthorizationAuditing: the nodes log the requests that no ACL allows, but serve them.
	ReasonAuthorizationAuditing = "AuthorizationAuditing"
	// ReasonACLsNotEnforced: stored ACLs match no request, such as those for a DNS name or for a CIDR range that is not enabled.
	// Remedy: replace or delete them, or enable ranges. See docs/users.md#acls-that-cannot-match.
	ReasonACLsNotEnforced = "ACLsNotEnforced"
	// ReasonCertificatesCurrent: all certificates are valid, and none is overdue for renewal.
	ReasonCertificatesCurrent = "CertificatesCurrent"
	// ReasonCARotating: the cluster CA is changing; the message says what the operator is waiting for.
	ReasonCARotating = "CARotating"
	// ReasonCertificateExpiring: a certificate has less than 30 days and less than a fifth of its validity left.
	// Remedy: renew it. See docs/runbooks.md#highwatercertificateexpiring.
	ReasonCertificateExpiring = "CertificateExpiring"
	// ReasonCertificateExpired: a certificate has expired, and the operator cannot replace it.
	// Remedy: renew the supplied Secret. See docs/runbooks.md#highwatercertificateexpired.
	ReasonCertificateExpired = "CertificateExpired"
	// ReasonCertificateNotLoaded: a running node has not loaded its Secret within 5 minutes.
	// Remedy: check the node's clock and its kubelet, or delete the pod.
	ReasonCertificateNotLoaded = "CertificateNotLoaded"
	// ReasonHibernating: spec.hibernate is true, and some pods are still running.
	ReasonHibernating = "Hibernating"
	// ReasonHibernated: spec.hibernate is true, and all pods have stopped.
	ReasonHibernated = "Hibernated"
	// ReasonInstalling: some nodes are installing a metadata snapshot.
	ReasonInstalling = "Installing"
	// ReasonInstallStalled: a node that is installing a metadata snapshot has reported no progress for 40s.
	// Remedy: check the node's disk and its connection to the quorum leader. See docs/quorum.md#snapshots.
	ReasonInstallStalled = "InstallStalled"
	// ReasonNoInstall: no node is installing a metadata snapshot.
	ReasonNoInstall = "NoInstall"
	// ReasonNamespaceTerminating: the namespace is being deleted, so the operator cannot create objects in it.
	ReasonNamespaceTerminating = "NamespaceTerminating"

	// ReasonPasswordUnavailable: the Secret in passwordSecretRef is missing, lacks the password-source label or has no
	// valid password. A password that is already in force stays in force.
	// Remedy: create, label or correct that Secret.
	ReasonPasswordUnavailable = "PasswordUnavailable"
	// ReasonCertificateUnavailable: the operator cannot issue a certificate, or a Secret that should hold one is missing or
	// invalid. The message has the cause.
	// Remedy: correct that Secret. For a User, set the ReplicaSet's spec.tls or check its CertificatesValid condition.
	ReasonCertificateUnavailable = "CertificateUnavailable"
	// ReasonCredentialExists: the principal has a password that no User manages, and a generated one would lock its
	// clients out.
	// Remedy: reference the existing password in passwordSecretRef. See docs/users.md.
	ReasonCredentialExists = "CredentialExists"
	// ReasonListenerUnavailable: no listener accepts the User's credentials, or the listener has no address yet.
	// Remedy: add a listener for the User's type, or wait for its address.
	ReasonListenerUnavailable = "ListenerUnavailable"
	// ReasonAccessGranted: clients can connect as the User.
	ReasonAccessGranted = "AccessGranted"

	// ReasonInProgress: the spec is being applied; the message names the condition with the details.
	ReasonInProgress = "InProgress"
	// ReasonNotReconciling: the spec is applied, or the object is stalled.
	ReasonNotReconciling = "NotReconciling"
	// ReasonActionRequired: only a user can resolve the problem; the message starts with the reason of the condition
	// that reports it.
	// Remedy: follow the remedy for that reason.
	ReasonActionRequired = "ActionRequired"
	// ReasonNotStalled: the operator needs no action from a user to apply the spec.
	ReasonNotStalled = "NotStalled"
)
