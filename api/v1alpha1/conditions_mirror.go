package v1alpha1

// Condition types of a Mirror. Every status has all of them.
const (
	// MirrorAccepted indicates whether the spec is valid, and the brokers can be given the source and its credentials.
	MirrorAccepted = "Accepted"
	// MirrorCaughtUp indicates whether every selected topic and the group offsets had all of the source's data within the
	// last 30 s. status.problems lists the topics that are not copied or have a conflicting config.
	MirrorCaughtUp = "CaughtUp"
	// MirrorPromoted indicates whether every topic that spec.promotion selects accepts producers. Until then, its message
	// names what the promotion waits for.
	MirrorPromoted = "Promoted"
)

// PartitionCaughtUp indicates whether the partition had all of its source's records within the last 30 s. It is present only
// while a Mirror copies the topic, and does not affect readiness.
const PartitionCaughtUp = "CaughtUp"

// Reasons that concern Mirrors.
const (
	// ReasonCredentialsUnavailable: a Secret of a Mirror's source or of a bucket is missing, lacks a key or lacks its
	// label. Remedy: add what the message names.
	ReasonCredentialsUnavailable = "CredentialsUnavailable"

	// ReasonCaughtUp: the copy follows the source.
	ReasonCaughtUp = "CaughtUp"
	// ReasonNothingToCopy: all of the Mirror's topics are promoted.
	ReasonNothingToCopy = "NothingToCopy"
	// ReasonNoMatchingTopics: the Mirror has no topic, and spec.topics matches none that the source lists. Remedy:
	// correct the patterns, or add the ACLs in the source. See docs/mirrors.md#selecting-topics-and-groups.
	ReasonNoMatchingTopics = "NoMatchingTopics"
	// ReasonLagging: the copy proceeds, but is more than 30 s behind. Remedy: wait, or raise maxBytesPerSecond or the
	// source's quota.
	ReasonLagging = "Lagging"
	// ReasonSourceUnreachable: a connection or a request to the source fails. Remedy: check the address in the
	// message, source.tls, egress policies, and that the source's partition has a leader.
	ReasonSourceUnreachable = "SourceUnreachable"
	// ReasonNotAuthorized: the source rejects the login, or an ACL is missing there. Remedy: correct source.sasl, or
	// add the ACLs. See docs/mirrors.md#permissions-in-the-source.
	ReasonNotAuthorized = "NotAuthorized"
	// ReasonSourceMissing: the source no longer has the topic or partition. The copy is kept. Remedy: delete the topic
	// here, keep it with a forced promotion, or add the partitions in the source.
	ReasonSourceMissing = "SourceMissing"
	// ReasonSourceRecreated: the source's topic or cluster has another id than the one that was copied. The copy is
	// kept. Remedy: check bootstrapServers; then resync, or keep the copy with a forced promotion. See
	// docs/mirrors.md#resync.
	ReasonSourceRecreated = "SourceRecreated"
	// ReasonSourceTruncated: the source has lost records that were copied. The copy is kept. An isolated former leader
	// in the source causes it too. Remedy: if it lasts while the source is healthy, resync, or keep the records with a
	// forced promotion. See docs/mirrors.md#resync.
	ReasonSourceTruncated = "SourceTruncated"
	// ReasonDiverged: a topic that was taken over has records that the source lacks. They are kept. Remedy: save them,
	// and resync. See docs/mirrors.md#resync.
	ReasonDiverged = "Diverged"
	// ReasonOvertakenByRetention: the source deleted records before they were copied. The copy is kept. Remedy: raise
	// the source's retention, and resync. See docs/mirrors.md#resync.
	ReasonOvertakenByRetention = "OvertakenByRetention"
	// ReasonRecordsMissing: the source has records before the start of the copy. The copy continues, but a planned
	// promotion waits. Remedy: resync to copy the partition again, or wait until the source has deleted them. See
	// docs/mirrors.md#resync.
	ReasonRecordsMissing = "RecordsMissing"
	// ReasonMirrorCycle: the source's topic is a read-only copy of the topic here. A topic that is still writable is
	// not taken over. Remedy: promote the topic in the cluster that should accept producers, or delete a Mirror that
	// was applied by mistake. See docs/disaster-recovery.md#failback.
	ReasonMirrorCycle = "MirrorCycle"
	// ReasonInvalidSourceData: a response of the source is malformed or exceeds a limit. Remedy: follow the message,
	// or exclude the topic. See docs/limits.md#mirrors.
	ReasonInvalidSourceData = "InvalidSourceData"
	// ReasonLocalError: a broker cannot store what it has fetched. Remedy: check the ReplicaSet and its volumes.
	ReasonLocalError = "LocalError"
	// ReasonTopicExists: the ReplicaSet has a topic of that name, which the Mirror may not take over, or which a Topic's
	// restore would overwrite. Remedy: for a Mirror, exclude it in spec.topics, delete it, or set existingTopics to TakeOver.
	// For a Topic, set another spec.topic, or remove spec.restore to adopt it.
	ReasonTopicExists = "TopicExists"
	// ReasonNeverCopied: a forced promotion selects a topic of the source that has no copy. Remedy: exclude it in
	// spec.topics, or list it in promotion.exclude to copy it.
	ReasonNeverCopied = "NeverCopied"
	// ReasonBrokersOutdated: a broker runs a release or a pod that cannot copy topics. Remedy: upgrade the nodes, or
	// set the ReplicaSet's restartedAt if they have this release.
	ReasonBrokersOutdated = "BrokersOutdated"
	// ReasonMirrorNotFound: the Mirror was deleted. The topic stays read-only. Remedy: create a Mirror with the same
	// name.
	ReasonMirrorNotFound = "MirrorNotFound"

	// ReasonNotRequested: the spec has no promotion, or it selects no topic.
	ReasonNotRequested = "NotRequested"
	// ReasonPromoting: some selected topics are still read-only. Remedy: resolve what the message names, or list those
	// topics in promotion.exclude.
	ReasonPromoting = "Promoting"
	// ReasonPromoted: the selected topics had all of the source's records when they were promoted.
	ReasonPromoted = "Promoted"
	// ReasonPromotedByForce: some topics were promoted without the source. The message states what may be missing.
	ReasonPromotedByForce = "PromotedByForce"
)

// Reasons of the entries in a Mirror's status.gaps.
const (
	// GapRecordsSkipped means that the source's retention deleted records during the first copy, or while a partition's copy was empty.
	GapRecordsSkipped = "RecordsSkipped"
	// GapTombstonesMayBeMissing means that the copy of a compacted topic lagged by more than delete.retention.ms.
	GapTombstonesMayBeMissing = "TombstonesMayBeMissing"
	// GapMarkerMissing means that the source has lost the marker of a transaction that was copied.
	GapMarkerMissing = "MarkerMissing"
	// GapRecordsMissing means that a partition's copy starts later than its source, or did so at a forced promotion.
	GapRecordsMissing = "RecordsMissing"
)

// Reasons of the entries in a Mirror's status.notices.
const (
	// NoticeUnmatchedPattern means that a pattern of the spec matches no name.
	NoticeUnmatchedPattern = "UnmatchedPattern"
	// NoticeNotTiered means that topics are tiered in the source, but keep all records on the volumes here.
	NoticeNotTiered = "NotTiered"
	// NoticeConfigReplaced means that a config has a value in the source that has no equivalent here.
	NoticeConfigReplaced = "ConfigReplaced"
	// NoticeActiveGroups means that the offsets of groups are not copied, because they have members in this cluster.
	NoticeActiveGroups = "ActiveGroups"
	// NoticeOmitted means that the source has topics or groups that the spec does not select.
	NoticeOmitted = "Omitted"
	// NoticeNotTakenOver means that existingTopics does not apply to topics, because this Mirror has promoted them.
	NoticeNotTakenOver = "NotTakenOver"
)

// caughtUpRows returns the rows of CaughtUp that Mirrors and Partitions share, and those for further reasons of False.
func caughtUpRows(kind string, further ...string) []ConditionRow {
	rows := []ConditionRow{{kind, MirrorCaughtUp, yes, ReasonCaughtUp}}
	for _, reason := range append([]string{
		ReasonPending, ReasonLagging, ReasonSourceUnreachable, ReasonNotAuthorized, ReasonSourceMissing, ReasonSourceRecreated, ReasonSourceTruncated,
		ReasonDiverged, ReasonOvertakenByRetention, ReasonRecordsMissing, ReasonInvalidSourceData, ReasonLocalError,
	}, further...) {
		rows = append(rows, ConditionRow{kind, MirrorCaughtUp, no, reason})
	}
	return rows
}

func mirrorRows() []ConditionRow {
	rows := append(caughtUpRows(KindPartition, ReasonMirrorNotFound), []ConditionRow{
		{KindMirror, MirrorAccepted, yes, ReasonAccepted},
		{KindMirror, MirrorAccepted, yes, ReasonOmissionHeld},
		{KindMirror, MirrorAccepted, no, ReasonInvalidSpec},
		{KindMirror, MirrorAccepted, no, ReasonReplicaSetNotFound},
		{KindMirror, MirrorAccepted, no, ReasonCredentialsUnavailable},
		{KindMirror, MirrorAccepted, no, ReasonNameTaken},
		{KindMirror, MirrorAccepted, no, ReasonResourceRejected},
	}...)
	rows = append(rows, caughtUpRows(KindMirror, ReasonNoMatchingTopics, ReasonTopicExists, ReasonMirrorCycle,
		ReasonNeverCopied, ReasonBrokersOutdated, ReasonRefused, ReasonConflictingConfig)...)
	return append(rows, []ConditionRow{
		{KindMirror, MirrorCaughtUp, yes, ReasonNothingToCopy},
		{KindMirror, MirrorCaughtUp, unknown, ReasonNotAccepted},
		{KindMirror, MirrorCaughtUp, unknown, ReasonMetadataUnavailable},

		{KindMirror, MirrorPromoted, yes, ReasonPromoted},
		{KindMirror, MirrorPromoted, yes, ReasonPromotedByForce},
		{KindMirror, MirrorPromoted, no, ReasonNotRequested},
		{KindMirror, MirrorPromoted, no, ReasonPromoting},
		{KindMirror, MirrorPromoted, unknown, ReasonNotAccepted},
		{KindMirror, MirrorPromoted, unknown, ReasonMetadataUnavailable},

		{KindMirror, ConditionReconciling, no, ReasonNotReconciling},
		{KindMirror, ConditionReconciling, yes, ReasonInProgress},

		{KindMirror, ConditionStalled, no, ReasonNotStalled},
		{KindMirror, ConditionStalled, yes, ReasonActionRequired},
	}...)
}
