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
	// ReasonCredentialsUnavailable: a Secret of a Mirror's source or of a bucket is missing, lacks a key or lacks its label.
	ReasonCredentialsUnavailable = "CredentialsUnavailable"

	// ReasonCaughtUp: the copy follows the source.
	ReasonCaughtUp = "CaughtUp"
	// ReasonNothingToCopy: all of the Mirror's topics are promoted.
	ReasonNothingToCopy = "NothingToCopy"
	// ReasonNoMatchingTopics: the Mirror has no topic, and spec.topics matches none that the source lists.
	ReasonNoMatchingTopics = "NoMatchingTopics"
	// ReasonLagging: the copy proceeds, but is more than 30 s behind.
	ReasonLagging = "Lagging"
	// ReasonSourceUnreachable: a connection or a request to the source fails.
	ReasonSourceUnreachable = "SourceUnreachable"
	// ReasonNotAuthorized: the source rejects the login, or an ACL is missing there.
	ReasonNotAuthorized = "NotAuthorized"
	// ReasonSourceMissing: the source no longer has the topic or partition. The copy is kept.
	ReasonSourceMissing = "SourceMissing"
	// ReasonSourceRecreated: the source's topic or cluster has another id than the one that was copied. The copy is kept.
	ReasonSourceRecreated = "SourceRecreated"
	// ReasonSourceTruncated: the source has lost records that were copied. The copy is kept.
	ReasonSourceTruncated = "SourceTruncated"
	// ReasonDiverged: a topic that was taken over has records that the source lacks. They are kept.
	ReasonDiverged = "Diverged"
	// ReasonOvertakenByRetention: the source deleted records before they were copied. The copy is kept.
	ReasonOvertakenByRetention = "OvertakenByRetention"
	// ReasonInvalidSourceData: a response of the source is malformed or exceeds a limit.
	ReasonInvalidSourceData = "InvalidSourceData"
	// ReasonLocalError: a broker cannot store what it has fetched.
	ReasonLocalError = "LocalError"
	// ReasonTopicExists: the ReplicaSet has a topic of that name, which the Mirror may not take over.
	ReasonTopicExists = "TopicExists"
	// ReasonNeverCopied: a forced promotion selects a topic of the source that has no copy.
	ReasonNeverCopied = "NeverCopied"
	// ReasonBrokersOutdated: a broker runs a release or a pod that cannot copy topics.
	ReasonBrokersOutdated = "BrokersOutdated"
	// ReasonMirrorNotFound: the Mirror was deleted. The topic stays read-only.
	ReasonMirrorNotFound = "MirrorNotFound"

	// ReasonNotRequested: the spec has no promotion, or it selects no topic.
	ReasonNotRequested = "NotRequested"
	// ReasonPromoting: some selected topics are still read-only.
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
)

// caughtUpRows returns the rows of CaughtUp that Mirrors and Partitions share, and those for further reasons of False.
func caughtUpRows(kind string, further ...string) []ConditionRow {
	rows := []ConditionRow{{kind, MirrorCaughtUp, yes, ReasonCaughtUp}}
	for _, reason := range append([]string{
		ReasonPending, ReasonLagging, ReasonSourceUnreachable, ReasonNotAuthorized, ReasonSourceMissing, ReasonSourceRecreated, ReasonSourceTruncated,
		ReasonDiverged, ReasonOvertakenByRetention, ReasonInvalidSourceData, ReasonLocalError,
	}, further...) {
		rows = append(rows, ConditionRow{kind, MirrorCaughtUp, no, reason})
	}
	return rows
}

func mirrorRows() []ConditionRow {
	rows := append(caughtUpRows(KindPartition, ReasonMirrorNotFound), []ConditionRow{
		{KindMirror, MirrorAccepted, yes, ReasonAccepted},
		{KindMirror, MirrorAccepted, no, ReasonInvalidSpec},
		{KindMirror, MirrorAccepted, no, ReasonReplicaSetNotFound},
		{KindMirror, MirrorAccepted, no, ReasonCredentialsUnavailable},
		{KindMirror, MirrorAccepted, no, ReasonNameTaken},
		{KindMirror, MirrorAccepted, no, ReasonResourceRejected},
	}...)
	return append(append(rows, caughtUpRows(KindMirror, ReasonNoMatchingTopics, ReasonTopicExists, ReasonNeverCopied, ReasonBrokersOutdated, ReasonRefused, ReasonConflictingConfig)...), []ConditionRow{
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
