// Package report writes conditions, status and events. Status uses server-side apply. Events have deterministic names,
// so a retry or an operator restart creates no duplicates.
//
// # Delays before Stalled
//
// Flux fails a deployment as soon as an object stalls, so the reconcilers tolerate obstacles that may pass. They check
// the delays of docs/gitops.md at least every 30 s, with these refinements:
//
//   - A container that does not start has 2 minutes from the previous stage or its last crash, or 3 restarts.
//     InvalidImageName and ErrImageNeverPull stall immediately.
//   - A pod does not stall a rolling update that is paused or blocked. Outside a rolling update, crashes stall only a
//     node that has never joined the cluster.
//   - A write of an invalid child (HTTP 400, 413 or 422) stalls immediately, except for a Mirror. A lost race or
//     throttling (409, 429) never stalls.
//   - ScaleDownBlocked and VolumeReplacementBlocked also wait for reassignments in progress, and VolumeLost for a
//     quorum recovery.
//   - A Topic stalls for a Partition's Refused or ConflictingConfig when that Partition does.
//
// A ReplicaSet's delays for failed writes and VolumeLost restart with the operator, unless it is already stalled. Those
// of the other kinds count from the lastTransitionTime of Accepted.
//
// [Precedence] lets a ReplicaSet's status go ahead of those of its Partitions and Topics. They share the operator's CPU
// and the API server, and a backlog would otherwise delay the counts that summarize it.
//
// [Summaries] replaces the routine events of a mass change with 1 event for each reason on the ReplicaSet.
//
// [StatusCollector] exports what only the status of a ReplicaSet has: whether it needs an action from a user, and its
// backup.
package report

// FieldOwner is the name under which the operator applies status.
const FieldOwner = "highwater-operator"
