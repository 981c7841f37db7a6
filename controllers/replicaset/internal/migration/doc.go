// Package migration replaces the volumes whose storage class or size cannot change in place, one node at a time:
//
//  1. It checks that the data fits (fit.go), and that the storage class provides a volume (probe.go).
//  2. It moves away the replicas that their partitions cannot do without (evacuate.go).
//  3. Package rollout stops the pod through the gate, and records the disruption.
//  4. It repeats the checks for the stopped node, and deletes the PVC (release.go).
//  5. Package volumes creates the new PVC, as after any deletion, and the node copies its data from the others.
//
// The pod stops before the PVC is deleted, because a deletion cannot be undone and a running broker can receive a
// partition at any moment. If a check fails in step 4, the node restarts on its old volume.
package migration
