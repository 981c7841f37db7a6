package v1alpha1

// CandidateState describes what is known about a replica of a leaderless partition.
// +kubebuilder:validation:Enum=Reported;Unreported;Offline
type CandidateState string

// The states of a candidate.
const (
	// CandidateReported means that the broker is active and has reported its log position.
	CandidateReported CandidateState = "Reported"
	// CandidateUnreported means that the broker is active, but the operator has not read its log position.
	CandidateUnreported CandidateState = "Unreported"
	// CandidateOffline means that the broker is not active, so the replica cannot be elected.
	CandidateOffline CandidateState = "Offline"
)

// CandidateStatus describes a replica of a leaderless partition, and what electing it would lose.
type CandidateStatus struct {
	// id is the broker ID.
	// +required
	ID int32 `json:"id"`

	// state is Reported if the log position is known. An Unreported replica is on an active broker whose position the
	// operator has not read. An Offline replica cannot be elected. Both may have more records than any other.
	// +required
	State CandidateState `json:"state"`

	// lastEpoch is the leader epoch of the last record, or -1 if the log has no records.
	// +optional
	LastEpoch *int32 `json:"lastEpoch,omitempty"`

	// logEndOffset is the offset after the last readable record.
	// +optional
	LogEndOffset *int64 `json:"logEndOffset,omitempty"`

	// corruptOffsets is the number of unreadable offsets below logEndOffset.
	// +optional
	CorruptOffsets int64 `json:"corruptOffsets,omitempty"`

	// minLostOffsets is the largest number of offsets that another Reported replica would truncate if this one were
	// elected. Records that only Unreported or Offline replicas have are lost as well, and are not counted.
	// +optional
	MinLostOffsets *int64 `json:"minLostOffsets,omitempty"`
}
