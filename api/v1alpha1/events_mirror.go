package v1alpha1

// Event reasons that concern Mirrors.
const (
	// EventTopicsMirrored (Mirror, Normal): the operator created topics, or took them over and made them read-only.
	EventTopicsMirrored = "TopicsMirrored"
	// EventMirrorStopped (Mirror, Warning): the condition CaughtUp has a new reason that keeps data from being copied.
	EventMirrorStopped = "MirrorStopped"
	// EventMirrorGap (Mirror, Warning): status.gaps has a new entry.
	EventMirrorGap = "MirrorGap"
	// EventMirrorNotice (Mirror, Warning): status.notices has gained UnmatchedPattern, NotTiered or ConfigReplaced.
	EventMirrorNotice = "MirrorNotice"
	// EventRecordsDiscarded (Mirror, Warning): spec.resync is being applied, so the brokers discard what the source lacks.
	EventRecordsDiscarded = "RecordsDiscarded"
	// EventTopicsPromoted (Mirror, Normal): topics accept producers, and have all records of the source.
	EventTopicsPromoted = "TopicsPromoted"
	// EventPromotionForced (Mirror, Warning): topics accept producers, and may lack the latest records of the source.
	EventPromotionForced = "PromotionForced"
)
