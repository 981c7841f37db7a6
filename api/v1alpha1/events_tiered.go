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
	// EventRestoreBlocked (ReplicaSet, Warning): the condition Restored has a new reason that keeps the restore from advancing.
	EventRestoreBlocked = "RestoreBlocked"
	// EventMetadataRestored (ReplicaSet, Normal): the cluster imported the metadata of a backup; the message gives its time.
	EventMetadataRestored = "MetadataRestored"
	// EventRestoreCompleted (ReplicaSet, Normal): the cluster no longer needs the source of its restore.
	EventRestoreCompleted = "RestoreCompleted"
	// EventRestoredWithLoss (ReplicaSet, Warning): the restore ended without the data that the message names.
	EventRestoredWithLoss = "RestoredWithLoss"
	// EventUploadsBehind (Partition, Warning): the condition UploadsCurrent became False or changed its reason. A problem of
	// the whole bucket has an event only on the ReplicaSet.
	EventUploadsBehind = "UploadsBehind"
)
