package nodeapi

// Report is the current state of a node. Each FactPage has all of it, so the operator keeps only the last.
type Report struct {
	// Version is that of the node's binary.
	Version string `json:"version,omitempty"`

	// Compaction lists the replicas on this node whose compaction is overdue or held back now.
	Compaction []CompactionProblem `json:"compaction,omitempty"`

	// Transactions lists the replicas on this node whose last stable offset an overdue transaction holds back now.
	Transactions []OverdueTransaction `json:"transactions,omitempty"`

	// Queues lists the partitions that this node leads and in which a share group is held up now.
	Queues []BlockedQueue `json:"queues,omitempty"`

	// Full lists the partitions that this node leads and that reject writes at their tenant's size limit now.
	Full []FullPartition `json:"full,omitempty"`

	// OIDC lists the client listeners for which the last attempt to fetch the provider's keys failed, or is pending.
	OIDC []OIDCProblem `json:"oidc,omitempty"`

	// Overlaps lists the users whose previous password this broker accepts now, by name.
	Overlaps []PasswordOverlap `json:"overlaps,omitempty"`

	// Clock is zero while the cluster's time confirms this node's clock.
	Clock ClockProblem `json:"clock,omitzero"`

	// Defaults has the settings that the node started with.
	Defaults Defaults `json:"defaults,omitzero"`

	// Throttle is the reassignment.maxBytesPerSecond in force, or 0 for no limit. It is nil if the node does not report it.
	Throttle *int64 `json:"throttle,omitempty"`
}

// ClockChanged reports that Report.Clock has changed. Only the newest is kept.
const ClockChanged = "ClockChanged"

// ClockProblem describes a wall clock that is wrong or unconfirmed, as it was at SinceMs.
type ClockProblem struct {
	SinceMs int64  `json:"sinceMs"`
	Message string `json:"message"`
}
