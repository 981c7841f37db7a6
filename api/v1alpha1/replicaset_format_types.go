package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// FormatStatus describes the formats that the cluster stores, and so how far its nodes can be rolled back.
// +structType=atomic
type FormatStatus struct {
	// version is 6 once the upgrade to 0.6.0 is finalized. At 5 or 4, the nodes can be rolled back to 0.5.0. It is unset
	// while a new cluster starts.
	// +optional
	Version int32 `json:"version,omitempty"`

	// finalizesAt is when the operator raises version, which ends the possibility of a rollback. It is set while every
	// node runs a newer release than version and spec.formatVersion is unset.
	// +optional
	FinalizesAt *metav1.Time `json:"finalizesAt,omitempty"`
}

// FormatVersion returns format.version, or 0 if it is unset.
func (s *ReplicaSetStatus) FormatVersion() int32 {
	if s.Format == nil {
		return 0
	}
	return s.Format.Version
}
