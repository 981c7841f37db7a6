package v1alpha1

// Reasons of the events about broker configs.
const (
	// EventConfigChanged (ReplicaSet, Normal): the operator changed cluster-wide broker configs to match spec.config; the
	// message names the values.
	EventConfigChanged = "ConfigChanged"
	// EventConfigWithoutEffect (ReplicaSet, Normal): spec.config or a Kafka client sets broker configs that mean nothing in
	// Highwater; the message names them and gives the reasons.
	EventConfigWithoutEffect = "ConfigWithoutEffect"
)
