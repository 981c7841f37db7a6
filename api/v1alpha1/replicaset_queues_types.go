package v1alpha1

// QueuesSpec enables or disables share groups (KIP-932).
type QueuesSpec struct {
	// enabled sets the feature highwater.share.version, without a restart. True applies once every node runs. False
	// stops all share consumers and keeps their positions.
	// +required
	Enabled bool `json:"enabled"`
}

// QueuesStatus describes the cluster's support for share groups.
type QueuesStatus struct {
	// enabled is true if clients can use share groups.
	// +required
	Enabled bool `json:"enabled"`

	// pending is true in a new cluster without spec.queues, until all its nodes run and queues are enabled. It also
	// ends if a broker runs a release without them.
	// +optional
	Pending bool `json:"pending,omitempty"`
}
