// Package deletions writes a Kubernetes event for each deletion of a topic, records or a group by a Kafka client.
//
// It is separate from the reconcilers of ReplicaSets and Topics, so that a burst of deletions delays no status, and a
// reconciliation that fails loses no event.
package deletions
