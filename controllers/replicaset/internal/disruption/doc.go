// Package disruption decides whether a node may stop, and tracks it until it has rejoined.
//
// A disruption takes at least two reconciliations. The first records it in the status (Records.With) and closes the
// PodDisruptionBudget. The second finds it pending, reads the budget and the pods from the API server, consults the
// gate again (View) and deletes the pod (DeleteLivingPod). The record stays until the node has rejoined (Refresh).
//
// A caller that stops a node of a serving cluster must therefore check both that the record is persisted and that
// Snapshot.EvictionsExcluded is true.
//
// [EnsureBudget] maintains the PodDisruptionBudget, which keeps evictions from overlapping with any other disruption.
//
// [Hibernate] stops all pods while spec.hibernate is true.
//
// [WindowAt] decides whether spec.updateStrategy.maintenance allows a voluntary disruption now.
package disruption
