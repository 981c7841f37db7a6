package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Condition types of a ReplicaSet with spec.tieredStorage. Only ForeignBucket on a new cluster affects readiness.
const (
	// ReplicaSetBucketAvailable indicates whether the brokers can use the bucket. Each checks it every 30s.
	ReplicaSetBucketAvailable = "BucketAvailable"
	// ReplicaSetBackupCurrent indicates whether status.backup.recoveryPoint is at most 3 backup intervals and 1 minute
	// old, and no partition's backup is known to lack records. It is present only with a backup.
	ReplicaSetBackupCurrent = "BackupCurrent"
	// ReplicaSetRestored indicates whether the restore is complete, so that its source can be deleted. It is present only
	// if the cluster started with a restore.
	ReplicaSetRestored = "Restored"
	// ReplicaSetRestorePointsValid indicates whether restore points are created on time and complete, and none is known to
	// lack an object. It is present only with backup.keep, or while restore points remain.
	ReplicaSetRestorePointsValid = "RestorePointsValid"
)

// ReplicaSetRelaying indicates whether the topics with the config highwater.relay.enable can replicate through the bucket. It
// is present only while there is such a topic, and does not affect readiness.
const ReplicaSetRelaying = "Relaying"

// PartitionUploadsCurrent indicates whether the leader's uploads to the bucket keep up. It is present only if the
// partition is tiered or backed up, and does not affect readiness. Without a leader it is absent until the next one
// reports, unless it was False.
const PartitionUploadsCurrent = "UploadsCurrent"

// TopicUploadsCurrent indicates whether the uploads of all partitions keep up. It is present only if a partition has it,
// and Unknown while another one has no leader or no report.
const TopicUploadsCurrent = "UploadsCurrent"

// Reasons that concern tiered storage.
const (
	// ReasonBucketVerified: the bucket is reachable, belongs to this cluster and honours conditional writes.
	ReasonBucketVerified = "BucketVerified"
	// ReasonDeletionsRejected: uploads work, but the store has denied a deletion in the last 2 hours, so the bucket grows.
	ReasonDeletionsRejected = "DeletionsRejected"
	// ReasonDeletedByNewerState: the cluster continues on older volumes without tiered records that its newer state had
	// deleted. It is reported for 7 days.
	ReasonDeletedByNewerState = "DeletedByNewerState"
	// ReasonStoreUnreachable: requests to the object store time out or fail, or the bucket or its PVC does not exist.
	// Remedy: check the store, the endpoint and the PVC.
	ReasonStoreUnreachable = "StoreUnreachable"
	// ReasonAccessDenied: the object store rejects the credentials, or they lack a permission.
	// Remedy: renew them, or allow them to read, write, list and delete under the prefix.
	ReasonAccessDenied = "AccessDenied"
	// ReasonForeignBucket: the prefix belongs to another cluster. Nothing is written there.
	// Remedy: choose an unused prefix. To get that cluster's records, restore them into a new ReplicaSet.
	ReasonForeignBucket = "ForeignBucket"
	// ReasonBucketAhead: the cluster has started on volumes that are older than its bucket, which it leaves unchanged.
	// Remedy: restore from the bucket, or discard its newer state. See docs/backup.md#volumes-older-than-the-bucket.
	ReasonBucketAhead = "BucketAhead"
	// ReasonConditionalWritesIgnored: the object store overwrites an object despite create-if-absent, so it cannot fence a
	// deposed leader. Remedy: upgrade the store, or use another.
	ReasonConditionalWritesIgnored = "ConditionalWritesIgnored"

	// ReasonRelayReady: nothing keeps those topics from the relay. Below about 1.6 MB/s, a leader still sends directly.
	ReasonRelayReady = "RelayReady"
	// ReasonNotEligible: a topic requests the relay, but the cluster lacks what the message names. It replicates directly.
	// Remedy: follow the message, or remove the config.
	ReasonNotEligible = "NotEligible"
	// ReasonStoreFailing: the store is slow or down, loses objects or keeps deleted ones, so a broker replicates directly.
	// Remedy: check the store. The broker retries by itself.
	ReasonStoreFailing = "StoreFailing"

	// ReasonUpToDate: no upload is overdue.
	ReasonUpToDate = "UpToDate"
	// ReasonManifestInvalid: a partition's manifest in the bucket is missing or corrupt, lists a missing object, or does not connect to its log.
	// Remedy: restore the object. See docs/runbooks.md#highwaterremoteobjectsinvalid.
	ReasonManifestInvalid = "ManifestInvalid"
	// ReasonCorruptRecords: the leader cannot read the next records to upload.
	ReasonCorruptRecords = "CorruptRecords"
	// ReasonTransactionOpen: an open transaction keeps the next records from being uploaded.
	ReasonTransactionOpen = "TransactionOpen"
	// ReasonUncommitted: the next records to upload are above the high watermark.
	ReasonUncommitted = "Uncommitted"
	// ReasonCopyDisabled: remote.log.copy.disable keeps new records out of the backup.
	ReasonCopyDisabled = "CopyDisabled"
	// ReasonBacklog: uploads succeed, but have not caught up.
	ReasonBacklog = "Backlog"
	// ReasonRecovering: a leader serves no clients until it has taken over the records in the bucket, in a restore or after
	// an unclean election.
	ReasonRecovering = "Recovering"
	// ReasonNotReported: a partition's leader does not report its uploads, for example because its pod is outdated.
	ReasonNotReported = "NotReported"

	// ReasonRestoreComplete: the cluster or topic no longer needs the source.
	ReasonRestoreComplete = "RestoreComplete"
	// ReasonRestoredWithLoss: the restore has ended without the data that the message names. A ReplicaSet lists it in
	// status.restore.missing.
	ReasonRestoredWithLoss = "RestoredWithLoss"
	// ReasonWaitingForBrokers: the restore places the replicas once all brokers are unfenced.
	// Remedy: check their pods.
	ReasonWaitingForBrokers = "WaitingForBrokers"
	// ReasonBackupInvalid: the source of the restore has no usable backup, or an object that a partition needs is missing or corrupt.
	// Remedy: correct restore.from, put the object back, or accept the loss.
	// See docs/backup.md#missing-or-corrupt-objects.
	ReasonBackupInvalid = "BackupInvalid"
	// ReasonNotInBackup: the backup has no restore point at or before restore.at, or that one lacks the topic.
	// Remedy: choose a time that kubectl highwater backup list shows.
	ReasonNotInBackup = "NotInBackup"
	// ReasonClusterNotEmpty: the cluster already has topics, so nothing is restored. Its Topics and Users wait.
	// Remedy: remove restore, and restore under another name.
	ReasonClusterNotEmpty = "ClusterNotEmpty"
	// ReasonCopying: all restored partitions serve clients, but some still copy objects from the source,
	// or wait for their followers.
	ReasonCopying = "Copying"
	// ReasonRestoredUnprotected: the source of a restore had ACLs or passwords, but this cluster does not enforce ACLs or has
	// a listener without authentication. Remedy: copy authorization and listeners from the source's spec.
	ReasonRestoredUnprotected = "RestoredUnprotected"

	// ReasonRestorePointsIntact: no restore point is overdue, or known to lack an object.
	ReasonRestorePointsIntact = "RestorePointsIntact"
	// ReasonRestorePointsOverdue: the newest restore point is older than 3 backup intervals and 1 minute.
	// Remedy: see docs/runbooks.md#highwaterrestorepointsoverdue.
	ReasonRestorePointsOverdue = "RestorePointsOverdue"
	// ReasonRequestDelayed: the restore point that backup.requestedAt requests is not complete after 1 minute.
	// Remedy: remove the obstacle in the message. The request stays in force.
	ReasonRequestDelayed = "RequestDelayed"
	// ReasonRestorePointsFailing: the last attempt to create or check restore points has failed. The broker retries.
	ReasonRestorePointsFailing = "RestorePointsFailing"
	// ReasonRestorePointIncomplete: the newest restore point omits partitions or offsets that the bucket lacked.
	// Remedy: see the condition UploadsCurrent of their Partitions.
	ReasonRestorePointIncomplete = "RestorePointIncomplete"
	// ReasonRestorePointDamaged: an object of a restore point is missing or corrupt.
	// Remedy: put it back. See docs/runbooks.md#highwaterrestorepointdamaged.
	ReasonRestorePointDamaged = "RestorePointDamaged"
)

func tieredRows() (rows []ConditionRow) {
	add := func(kind, condition string, status metav1.ConditionStatus, reasons ...string) {
		for _, reason := range reasons {
			rows = append(rows, ConditionRow{kind, condition, status, reason})
		}
	}
	store := []string{
		ReasonStoreUnreachable, ReasonAccessDenied, ReasonForeignBucket, ReasonConditionalWritesIgnored,
		ReasonBucketAhead,
	}
	uploads := append([]string{
		ReasonManifestInvalid, ReasonCorruptRecords, ReasonTransactionOpen, ReasonUncommitted, ReasonCopyDisabled, ReasonBacklog, ReasonRecovering,
		ReasonBackupInvalid,
	}, store...)

	add(KindReplicaSet, ReplicaSetBucketAvailable, yes,
		ReasonBucketVerified, ReasonDeletionsRejected, ReasonDeletedByNewerState)
	add(KindReplicaSet, ReplicaSetBucketAvailable, no, store...)
	add(KindReplicaSet, ReplicaSetBucketAvailable, no, ReasonCredentialsUnavailable)
	add(KindReplicaSet, ReplicaSetBucketAvailable, unknown, ReasonPending, ReasonHibernated)

	add(KindReplicaSet, ReplicaSetBackupCurrent, yes, ReasonUpToDate)
	add(KindReplicaSet, ReplicaSetBackupCurrent, no, uploads...)
	add(KindReplicaSet, ReplicaSetBackupCurrent, no, ReasonCredentialsUnavailable, ReasonNoLeader, ReasonNotReported, ReasonMetadataUnavailable)
	add(KindReplicaSet, ReplicaSetBackupCurrent, unknown, ReasonPending, ReasonHibernated)

	add(KindReplicaSet, ReplicaSetRestored, yes, ReasonRestoreComplete, ReasonRestoredWithLoss)
	add(KindReplicaSet, ReplicaSetRestored, no, ReasonPending, ReasonWaitingForBrokers, ReasonRecovering, ReasonCopying)
	add(KindReplicaSet, ReplicaSetRestored, no, ReasonBackupInvalid, ReasonClusterNotEmpty, ReasonManifestInvalid, ReasonCredentialsUnavailable)
	add(KindReplicaSet, ReplicaSetRestored, no, ReasonNotInBackup)
	add(KindReplicaSet, ReplicaSetRestored, no, store...)

	add(KindReplicaSet, ReplicaSetRestorePointsValid, yes, ReasonRestorePointsIntact)
	add(KindReplicaSet, ReplicaSetRestorePointsValid, no,
		ReasonRestorePointsOverdue, ReasonRequestDelayed, ReasonRestorePointsFailing, ReasonRestorePointIncomplete, ReasonRestorePointDamaged)
	add(KindReplicaSet, ReplicaSetRestorePointsValid, unknown, ReasonPending, ReasonHibernated)

	add(KindReplicaSet, ReplicaSetRelaying, yes, ReasonRelayReady)
	add(KindReplicaSet, ReplicaSetRelaying, no, ReasonNotEligible, ReasonStoreFailing)
	add(KindReplicaSet, ReplicaSetRelaying, unknown, ReasonHibernated)

	add(KindPartition, PartitionUploadsCurrent, yes, ReasonUpToDate)
	add(KindPartition, PartitionUploadsCurrent, no, uploads...)

	add(KindTopic, TopicUploadsCurrent, yes, ReasonUpToDate)
	add(KindTopic, TopicUploadsCurrent, no, uploads...)
	add(KindTopic, TopicUploadsCurrent, unknown, ReasonNotAccepted, ReasonPending)
	return rows
}
