package v1alpha1

// TopicRestored indicates whether the topic has its records and group offsets, and no longer needs the backup. It is
// present only if the Topic has spec.restore, or started with a restore.
const TopicRestored = "Restored"

// Reasons that concern the restore of a Topic.
const (
	// ReasonTopicMismatch: the new topic cannot be created as specified, or would have fewer partitions, less retention, another
	// cleanup policy or fewer denials than its source. Remedy: edit the spec, or the principal's User, as the message describes.
	ReasonTopicMismatch = "TopicMismatch"
	// ReasonGroupsActive: a consumer group cannot get its restored offsets while it has members.
	// Remedy: stop its members, or remove spec.restore.groups.
	ReasonGroupsActive = "GroupsActive"
)

func topicRestoreRows() (rows []ConditionRow) {
	for _, reason := range []string{ReasonRestoreComplete, ReasonRestoredWithLoss} {
		rows = append(rows, ConditionRow{KindTopic, TopicRestored, yes, reason})
	}
	for _, reason := range []string{
		ReasonNotAccepted, ReasonPending, ReasonRecovering, ReasonCopying, ReasonGroupsActive,
		ReasonNotInBackup, ReasonTopicMismatch, ReasonTopicExists, ReasonBackupInvalid, ReasonManifestInvalid,
		ReasonStoreUnreachable, ReasonAccessDenied, ReasonForeignBucket, ReasonConditionalWritesIgnored, ReasonBucketAhead,
	} {
		rows = append(rows, ConditionRow{KindTopic, TopicRestored, no, reason})
	}
	return rows
}
