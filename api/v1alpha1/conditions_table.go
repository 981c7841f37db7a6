package v1alpha1

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ConditionRow is a valid combination of kind, condition type, status and reason.
type ConditionRow struct {
	// Kind is KindMirror, KindPartition, KindReplicaSet, KindTopic or KindUser.
	Kind string
	// Type of the condition.
	Type string
	// Status of the condition.
	Status metav1.ConditionStatus
	// Reason of the condition.
	Reason string
}

const (
	yes     = metav1.ConditionTrue
	no      = metav1.ConditionFalse
	unknown = metav1.ConditionUnknown
)

// ConditionTable has every combination of kind, condition, status and reason that the operator writes.
var ConditionTable = append([]ConditionRow{
	{KindPartition, PartitionAccepted, yes, ReasonAccepted},
	{KindPartition, PartitionAccepted, yes, ReasonOmissionHeld},
	{KindPartition, PartitionAccepted, no, ReasonInvalidSpec},
	{KindPartition, PartitionAccepted, no, ReasonReplicaSetNotFound},
	{KindPartition, PartitionAccepted, no, ReasonOutsideGrant},
	{KindPartition, PartitionAccepted, no, ReasonAlreadyClaimed},
	{KindPartition, PartitionAccepted, no, ReasonTopicNotFound},
	{KindPartition, PartitionAccepted, no, ReasonWaitingForLowerIndex},
	{KindPartition, PartitionAccepted, no, ReasonConflictingConfig},
	{KindPartition, PartitionAccepted, no, ReasonTopicDeletedElsewhere},
	{KindPartition, PartitionAccepted, no, ReasonRefused},
	{KindPartition, PartitionAccepted, unknown, ReasonPending},
	{KindPartition, PartitionAccepted, unknown, ReasonMetadataUnavailable},

	{KindPartition, PartitionReady, yes, ReasonLeaderElected},
	{KindPartition, PartitionReady, no, ReasonNotAccepted},
	{KindPartition, PartitionReady, no, ReasonNoLeader},
	{KindPartition, PartitionReady, unknown, ReasonPending},
	{KindPartition, PartitionReady, unknown, ReasonMetadataUnavailable},

	{KindPartition, PartitionInSync, yes, ReasonAllInSync},
	{KindPartition, PartitionInSync, no, ReasonLagTimeExceeded},
	{KindPartition, PartitionInSync, no, ReasonLogDirOffline},
	{KindPartition, PartitionInSync, no, ReasonReplicaDamaged},
	{KindPartition, PartitionInSync, no, ReasonNodeFenced},
	{KindPartition, PartitionInSync, no, ReasonNodeShuttingDown},
	{KindPartition, PartitionInSync, no, ReasonOutOfSync},
	{KindPartition, PartitionInSync, unknown, ReasonNotAccepted},
	{KindPartition, PartitionInSync, unknown, ReasonPending},
	{KindPartition, PartitionInSync, unknown, ReasonMetadataUnavailable},

	{KindPartition, PartitionMinISRSatisfied, yes, ReasonEnoughInSync},
	{KindPartition, PartitionMinISRSatisfied, no, ReasonNotEnoughInSync},
	{KindPartition, PartitionMinISRSatisfied, unknown, ReasonNotAccepted},
	{KindPartition, PartitionMinISRSatisfied, unknown, ReasonPending},
	{KindPartition, PartitionMinISRSatisfied, unknown, ReasonMetadataUnavailable},

	{KindPartition, PartitionIntact, yes, ReasonAllReplicasIntact},
	{KindPartition, PartitionIntact, no, ReasonReplicaDamaged},
	{KindPartition, PartitionIntact, unknown, ReasonNotAccepted},
	{KindPartition, PartitionIntact, unknown, ReasonPending},
	{KindPartition, PartitionIntact, unknown, ReasonMetadataUnavailable},

	{KindPartition, PartitionReassigning, yes, ReasonMoving},
	{KindPartition, PartitionReassigning, yes, ReasonBlocked},
	{KindPartition, PartitionReassigning, no, ReasonNotReassigning},
	{KindPartition, PartitionReassigning, no, ReasonReassigned},
	{KindPartition, PartitionReassigning, no, ReasonCancelled},
	{KindPartition, PartitionReassigning, unknown, ReasonNotAccepted},
	{KindPartition, PartitionReassigning, unknown, ReasonPending},
	{KindPartition, PartitionReassigning, unknown, ReasonMetadataUnavailable},

	{KindPartition, PartitionCompacted, yes, ReasonNoCompactionProblem},
	{KindPartition, PartitionCompacted, no, ReasonCompactionFailed},
	{KindPartition, PartitionCompacted, no, ReasonCompactionNoRoom},
	{KindPartition, PartitionCompacted, no, ReasonCompactionOverdue},
	{KindPartition, PartitionCompacted, no, ReasonTombstonesHeld},

	{KindPartition, PartitionTransactionOverdue, no, ReasonNoOverdueTransaction},
	{KindPartition, PartitionTransactionOverdue, yes, ReasonTransactionHanging},
	{KindPartition, PartitionTransactionOverdue, yes, ReasonCoordinatorDelayed},
	{KindPartition, PartitionTransactionOverdue, yes, ReasonCoordinatorUnavailable},

	{KindPartition, ConditionReconciling, no, ReasonNotReconciling},
	{KindPartition, ConditionReconciling, yes, ReasonInProgress},

	{KindPartition, ConditionStalled, no, ReasonNotStalled},
	{KindPartition, ConditionStalled, yes, ReasonActionRequired},

	{KindReplicaSet, ReplicaSetReady, yes, ReasonAllServing},
	{KindReplicaSet, ReplicaSetReady, no, ReasonQuorumUnavailable},
	{KindReplicaSet, ReplicaSetReady, no, ReasonReplicasUnavailable},
	{KindReplicaSet, ReplicaSetReady, no, ReasonVolumeIdentityMismatch},
	{KindReplicaSet, ReplicaSetReady, no, ReasonVolumeLost},
	{KindReplicaSet, ReplicaSetReady, no, ReasonNameTaken},
	{KindReplicaSet, ReplicaSetReady, no, ReasonResourceRejected},
	{KindReplicaSet, ReplicaSetReady, no, ReasonCertificateUnavailable},
	{KindReplicaSet, ReplicaSetReady, no, ReasonForeignBucket},
	{KindReplicaSet, ReplicaSetReady, no, ReasonStarting},
	{KindReplicaSet, ReplicaSetReady, no, ReasonHibernated},
	{KindReplicaSet, ReplicaSetReady, unknown, ReasonMetadataUnavailable},
	{KindReplicaSet, ReplicaSetReady, unknown, ReasonInvalidSpec},

	{KindReplicaSet, ReplicaSetQuorumAvailable, yes, ReasonLeaderElected},
	{KindReplicaSet, ReplicaSetQuorumAvailable, yes, ReasonVotersUnavailable},
	{KindReplicaSet, ReplicaSetQuorumAvailable, no, ReasonNoLeader},
	{KindReplicaSet, ReplicaSetQuorumAvailable, no, ReasonHibernated},
	{KindReplicaSet, ReplicaSetQuorumAvailable, unknown, ReasonStarting},
	{KindReplicaSet, ReplicaSetQuorumAvailable, unknown, ReasonObserverDisconnected},

	{KindReplicaSet, ReplicaSetReplicasAvailable, yes, ReasonAllUnfenced},
	{KindReplicaSet, ReplicaSetReplicasAvailable, no, ReasonNodesUnregistered},
	{KindReplicaSet, ReplicaSetReplicasAvailable, no, ReasonLogDirOffline},
	{KindReplicaSet, ReplicaSetReplicasAvailable, no, ReasonNodesFenced},
	{KindReplicaSet, ReplicaSetReplicasAvailable, no, ReasonReadinessGateUnmet},
	{KindReplicaSet, ReplicaSetReplicasAvailable, no, ReasonLeadersUnreachable},
	{KindReplicaSet, ReplicaSetReplicasAvailable, no, ReasonHibernated},
	{KindReplicaSet, ReplicaSetReplicasAvailable, unknown, ReasonStarting},

	{KindReplicaSet, ReplicaSetPartitionsInSync, yes, ReasonAllInSync},
	{KindReplicaSet, ReplicaSetPartitionsInSync, no, ReasonUnderReplicated},
	{KindReplicaSet, ReplicaSetPartitionsInSync, no, ReasonUnderMinISR},
	{KindReplicaSet, ReplicaSetPartitionsInSync, no, ReasonOffline},
	{KindReplicaSet, ReplicaSetPartitionsInSync, no, ReasonHibernated},
	{KindReplicaSet, ReplicaSetPartitionsInSync, unknown, ReasonStarting},

	{KindReplicaSet, ReplicaSetProgressing, no, ReasonSettled},
	{KindReplicaSet, ReplicaSetProgressing, no, ReasonNamespaceTerminating},
	{KindReplicaSet, ReplicaSetProgressing, no, ReasonHibernated},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonCreating},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonResourceRejected},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonInvalidSpec},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonOmissionHeld},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonOutsideGrant},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonSpecNotApplied},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonAddressPending},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonRouteNotAccepted},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonScaleDownBlocked},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonVotersChanging},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonVoterCatchingUp},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonVoterChangeBlocked},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonVolumeExpansionRefused},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonVolumesGrowing},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonReplacingVolumes},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonVolumeReplacementBlocked},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonAwaitingMaintenanceWindow},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonPodsOutdated},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonRollBlocked},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonRollStalled},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonRollbackRefused},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonFullRestartRequired},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonPodStalled},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonRollPaused},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonNodesRejoining},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonNodeUnreachable},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonVolumeTerminating},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonScalingDown},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonRebalancing},
	{KindReplicaSet, ReplicaSetProgressing, yes, ReasonHibernating},

	{KindReplicaSet, ReplicaSetSnapshotInstalling, no, ReasonNoInstall},
	{KindReplicaSet, ReplicaSetSnapshotInstalling, yes, ReasonInstalling},
	{KindReplicaSet, ReplicaSetSnapshotInstalling, yes, ReasonInstallStalled},

	{KindReplicaSet, ReplicaSetBalanced, yes, ReasonBalanced},
	{KindReplicaSet, ReplicaSetBalanced, yes, ReasonNoMoveHelps},
	{KindReplicaSet, ReplicaSetBalanced, no, ReasonImbalanced},
	{KindReplicaSet, ReplicaSetBalanced, no, ReasonBrokerOverloaded},
	{KindReplicaSet, ReplicaSetBalanced, no, ReasonRebalanceBudgetSpent},
	{KindReplicaSet, ReplicaSetBalanced, unknown, ReasonTrafficUnknown},
	{KindReplicaSet, ReplicaSetBalanced, unknown, ReasonStarting},

	{KindReplicaSet, ReplicaSetSecured, yes, ReasonFullySecured},
	{KindReplicaSet, ReplicaSetSecured, no, ReasonRestoredUnprotected},
	{KindReplicaSet, ReplicaSetSecured, no, ReasonTLSDisabled},
	{KindReplicaSet, ReplicaSetSecured, no, ReasonTLSMigrating},
	{KindReplicaSet, ReplicaSetSecured, no, ReasonPlaintextListener},
	{KindReplicaSet, ReplicaSetSecured, no, ReasonAnonymousListener},
	{KindReplicaSet, ReplicaSetSecured, no, ReasonAuthorizationDisabled},
	{KindReplicaSet, ReplicaSetSecured, no, ReasonAuthorizationAuditing},
	{KindReplicaSet, ReplicaSetSecured, no, ReasonACLsNotEnforced},

	{KindReplicaSet, ReplicaSetCertificatesValid, yes, ReasonCertificatesCurrent},
	{KindReplicaSet, ReplicaSetCertificatesValid, yes, ReasonCARotating},
	{KindReplicaSet, ReplicaSetCertificatesValid, yes, ReasonTLSDisabled},
	{KindReplicaSet, ReplicaSetCertificatesValid, no, ReasonCertificateExpired},
	{KindReplicaSet, ReplicaSetCertificatesValid, no, ReasonCertificateUnavailable},
	{KindReplicaSet, ReplicaSetCertificatesValid, no, ReasonCertificateNotLoaded},
	{KindReplicaSet, ReplicaSetCertificatesValid, no, ReasonCertificateExpiring},
	{KindReplicaSet, ReplicaSetCertificatesValid, unknown, ReasonStarting},

	{KindReplicaSet, ConditionReconciling, no, ReasonNotReconciling},
	{KindReplicaSet, ConditionReconciling, yes, ReasonInProgress},

	{KindReplicaSet, ConditionStalled, no, ReasonNotStalled},
	{KindReplicaSet, ConditionStalled, yes, ReasonActionRequired},

	{KindTopic, TopicAccepted, yes, ReasonAccepted},
	{KindTopic, TopicAccepted, yes, ReasonOmissionHeld},
	{KindTopic, TopicAccepted, no, ReasonInvalidSpec},
	{KindTopic, TopicAccepted, no, ReasonReplicaSetNotFound},
	{KindTopic, TopicAccepted, no, ReasonOutsideGrant},
	{KindTopic, TopicAccepted, no, ReasonAlreadyClaimed},
	{KindTopic, TopicAccepted, no, ReasonTooManyPartitions},
	{KindTopic, TopicAccepted, no, ReasonTopicDeletedElsewhere},
	{KindTopic, TopicAccepted, no, ReasonTopicExists},
	{KindTopic, TopicAccepted, no, ReasonRefused},
	{KindTopic, TopicAccepted, no, ReasonConflictingConfig},
	{KindTopic, TopicAccepted, no, ReasonNameTaken},
	{KindTopic, TopicAccepted, no, ReasonResourceRejected},
	{KindTopic, TopicAccepted, unknown, ReasonPending},
	{KindTopic, TopicAccepted, unknown, ReasonMetadataUnavailable},

	{KindTopic, TopicReady, yes, ReasonLeaderElected},
	{KindTopic, TopicReady, yes, ReasonReadOnlyCopy},
	{KindTopic, TopicReady, no, ReasonNotAccepted},
	{KindTopic, TopicReady, no, ReasonNoLeader},
	{KindTopic, TopicReady, unknown, ReasonPending},
	{KindTopic, TopicReady, unknown, ReasonMetadataUnavailable},

	{KindTopic, TopicInSync, yes, ReasonAllInSync},
	{KindTopic, TopicInSync, no, ReasonUnderReplicated},
	{KindTopic, TopicInSync, unknown, ReasonNotAccepted},
	{KindTopic, TopicInSync, unknown, ReasonPending},
	{KindTopic, TopicInSync, unknown, ReasonMetadataUnavailable},

	{KindTopic, TopicMinISRSatisfied, yes, ReasonEnoughInSync},
	{KindTopic, TopicMinISRSatisfied, no, ReasonNotEnoughInSync},
	{KindTopic, TopicMinISRSatisfied, unknown, ReasonNotAccepted},
	{KindTopic, TopicMinISRSatisfied, unknown, ReasonPending},
	{KindTopic, TopicMinISRSatisfied, unknown, ReasonMetadataUnavailable},

	{KindTopic, TopicIntact, yes, ReasonAllReplicasIntact},
	{KindTopic, TopicIntact, no, ReasonReplicaDamaged},
	{KindTopic, TopicIntact, unknown, ReasonNotAccepted},
	{KindTopic, TopicIntact, unknown, ReasonPending},
	{KindTopic, TopicIntact, unknown, ReasonMetadataUnavailable},

	{KindTopic, TopicCompacted, yes, ReasonNoCompactionProblem},
	{KindTopic, TopicCompacted, no, ReasonCompactionFailed},
	{KindTopic, TopicCompacted, no, ReasonCompactionNoRoom},
	{KindTopic, TopicCompacted, no, ReasonCompactionOverdue},
	{KindTopic, TopicCompacted, no, ReasonTombstonesHeld},
	{KindTopic, TopicCompacted, unknown, ReasonNotAccepted},
	{KindTopic, TopicCompacted, unknown, ReasonPending},

	{KindTopic, TopicTransactionOverdue, no, ReasonNoOverdueTransaction},
	{KindTopic, TopicTransactionOverdue, yes, ReasonTransactionHanging},
	{KindTopic, TopicTransactionOverdue, yes, ReasonCoordinatorDelayed},
	{KindTopic, TopicTransactionOverdue, yes, ReasonCoordinatorUnavailable},

	{KindTopic, TopicFull, no, ReasonWithinSizeLimit},
	{KindTopic, TopicFull, yes, ReasonSizeLimitReached},

	{KindTopic, TopicQueueBlocked, no, ReasonNoBlockedQueue},
	{KindTopic, TopicQueueBlocked, yes, ReasonRecordHeld},
	{KindTopic, TopicQueueBlocked, yes, ReasonDeadLetterFailing},
	{KindTopic, TopicQueueBlocked, yes, ReasonRecordUnreadable},
	{KindTopic, TopicQueueBlocked, yes, ReasonStateUnavailable},

	{KindTopic, TopicReassigning, yes, ReasonMoving},
	{KindTopic, TopicReassigning, yes, ReasonBlocked},
	{KindTopic, TopicReassigning, no, ReasonNotReassigning},
	{KindTopic, TopicReassigning, unknown, ReasonNotAccepted},
	{KindTopic, TopicReassigning, unknown, ReasonPending},
	{KindTopic, TopicReassigning, unknown, ReasonMetadataUnavailable},

	{KindTopic, ConditionReconciling, no, ReasonNotReconciling},
	{KindTopic, ConditionReconciling, yes, ReasonInProgress},

	{KindTopic, ConditionStalled, no, ReasonNotStalled},
	{KindTopic, ConditionStalled, yes, ReasonActionRequired},

	{KindUser, UserAccepted, yes, ReasonAccepted},
	{KindUser, UserAccepted, yes, ReasonOmissionHeld},
	{KindUser, UserAccepted, yes, ReasonACLsIgnored},
	{KindUser, UserAccepted, no, ReasonInvalidSpec},
	{KindUser, UserAccepted, no, ReasonReplicaSetNotFound},
	{KindUser, UserAccepted, no, ReasonOutsideGrant},
	{KindUser, UserAccepted, no, ReasonAlreadyClaimed},
	{KindUser, UserAccepted, no, ReasonCredentialExists},
	{KindUser, UserAccepted, no, ReasonPasswordUnavailable},
	{KindUser, UserAccepted, no, ReasonCertificateUnavailable},
	{KindUser, UserAccepted, no, ReasonNameTaken},
	{KindUser, UserAccepted, no, ReasonResourceRejected},
	{KindUser, UserAccepted, no, ReasonRefused},
	{KindUser, UserAccepted, unknown, ReasonPending},
	{KindUser, UserAccepted, unknown, ReasonMetadataUnavailable},

	{KindUser, UserReady, yes, ReasonAccessGranted},
	{KindUser, UserReady, no, ReasonNotAccepted},
	{KindUser, UserReady, no, ReasonListenerUnavailable},
	{KindUser, UserReady, unknown, ReasonPending},
	{KindUser, UserReady, unknown, ReasonMetadataUnavailable},

	{KindUser, ConditionReconciling, no, ReasonNotReconciling},
	{KindUser, ConditionReconciling, yes, ReasonInProgress},

	{KindUser, ConditionStalled, no, ReasonNotStalled},
	{KindUser, ConditionStalled, yes, ReasonActionRequired},
}, slices.Concat(mirrorRows(), tieredRows(), topicRestoreRows())...)

// ConditionTypes returns the condition types of a kind, in the order of ConditionTable.
func ConditionTypes(kind string) []string {
	var types []string
	for _, row := range ConditionTable {
		if row.Kind == kind && (len(types) == 0 || types[len(types)-1] != row.Type) {
			types = append(types, row.Type)
		}
	}
	return types
}
