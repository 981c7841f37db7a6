package v1alpha1

// TransactionsSpec enables and limits transactions.
//
// +kubebuilder:validation:MinProperties=1
type TransactionsSpec struct {
	// version is the level of the feature transaction.version, and must be 2. New clusters start at that level. In a
	// cluster that 0.2.0 or earlier created, setting it enables transactions once every node runs, without a
	// restart. Removing the field leaves the level as it is.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self == 2",message="transactions.version must be 2: omit it to leave the level as it is; it cannot be lowered, because earlier releases would expose aborted records"
	Version *int32 `json:"version,omitempty"`

	// maxTimeout is the longest transaction timeout that a producer may request (transaction.max.timeout.ms). Defaults
	// to 15m; Flink requests 1h by default. A change applies within about 2 minutes, without a restart.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$') && duration(self.replace('d', 'h')) >= duration('1s') && duration(self.replace('d', 'h')).getSeconds() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 * 3600 <= 596 * 3600",message="transactions.maxTimeout must be between 1s and 596h: write a duration like 90m, 7d or 1d12h (units: ms, s, m, h and whole days d)"
	MaxTimeout *Duration `json:"maxTimeout,omitempty"`

	// idExpiration is how long an unused transactional id is kept (transactional.id.expiration.ms). Defaults to 7d. A
	// change applies within about 2 minutes, without a restart.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$') && duration(self.replace('d', 'h')) >= duration('1s') && duration(self.replace('d', 'h')).getSeconds() + (self.contains('d') ? int(self.split('d')[0]) : 0) * 23 * 3600 <= 596 * 3600",message="transactions.idExpiration must be between 1s and 596h: write a duration like 90m, 7d or 1d12h (units: ms, s, m, h and whole days d)"
	IDExpiration *Duration `json:"idExpiration,omitempty"`
}

// TransactionsStatus describes the cluster's support for transactions.
type TransactionsStatus struct {
	// enabled is true if clients can use transactions.
	// +required
	Enabled bool `json:"enabled"`

	// version is the level of the feature transaction.version in the committed metadata. At 0, transactions are enabled
	// only if the topic __transaction_state exists, as in data directories from Apache Kafka.
	// +required
	Version int32 `json:"version"`
}
