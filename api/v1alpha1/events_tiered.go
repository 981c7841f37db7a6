package v1alpha1

// Event reasons that concern tiered storage.
const (
	// EventBucketUnavailable (ReplicaSet, Warning): the condition BucketAvailable became False or changed its reason.
	EventBucketUnavailable = "BucketUnavailable"
	// EventBucketAvailable (ReplicaSet, Normal): the brokers can use the bucket, for the first time or again.
	EventBucketAvailable = "BucketAvailable"
	// EventBackupBehind (ReplicaSet, Warning): the condition BackupCurrent became False.
	EventBackupBehind = "BackupBehind"
	// EventBackupCurrent (ReplicaSet, Normal): the backup has its first recovery point, or has caught up.
	EventBackupCurrent = "BackupCurrent"
	// EventRestoreBlocked (ReplicaSet and Topic, Warning): the condition Restored has a new reason that keeps the restore from advancing.
	EventRestoreBlocked = "RestoreBlocked"
	// EventMetadataRestored (ReplicaSet, Normal): the cluster imported the metadata of a backup; the message gives its time.
	EventMetadataRestored = "MetadataRestored"
	// EventRestoreStarted (Topic, Normal): the Kafka topic was created from a backup; the message gives its time.
	EventRestoreStarted = "RestoreStarted"
	// EventRestoreCompleted (ReplicaSet and Topic, Normal): the cluster or topic no longer needs the source of its restore.
	EventRestoreCompleted = "RestoreCompleted"
	// EventRestoredWithLoss (ReplicaSet and Topic, Warning): the restore ended without the data that the message names.
	EventRestoredWithLoss = "RestoredWithLoss"
	// EventRestoredUnprotected (ReplicaSet, Warning): the cluster has restored records without the protection that their source had.
	EventRestoredUnprotected = "RestoredUnprotected"
	// EventRestorePointsValid (ReplicaSet, Normal): the cluster has its first restore point, or their problem has ended.
	EventRestorePointsValid = "RestorePointsValid"
	// EventRestorePointsInvalid (ReplicaSet, Warning): the condition RestorePointsValid became False or changed its reason.
	EventRestorePointsInvalid = "RestorePointsInvalid"
	// EventRestorePointCreated (ReplicaSet, Normal): the restore point that backup.requestedAt requests exists; the message gives its time.
	EventRestorePointCreated = "RestorePointCreated"
	// EventTopicErased (ReplicaSet, Normal): the restore points that an entry of backup.erase selects no longer offer its topic.
	EventTopicErased = "TopicErased"
	// EventRelayReady (ReplicaSet, Normal): the topics that request the relay can use it, for the first time or again.
	EventRelayReady = "RelayReady"
	// EventRelayBypassed (ReplicaSet, Warning): the condition Relaying became False or changed its reason.
	EventRelayBypassed = "RelayBypassed"
	// EventUploadsBehind (Partition and Topic, Warning): the condition UploadsCurrent became False or changed its reason. A problem of
	// the whole bucket has an event only on the ReplicaSet.
	EventUploadsBehind = "UploadsBehind"
)
