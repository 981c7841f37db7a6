// Package gate decides whether nodes may be stopped voluntarily. Rolling updates, scale-downs, volume replacements,
// hibernation and the PodDisruptionBudget all use it.
//
// The decision is a pure function of the committed metadata and the state of the pods. Stopping nodes is permitted if
// afterwards every partition that can tolerate the loss of a replica keeps its min ISR, the voters keep a caught-up
// majority, and no deleted volume takes the only copy of a partition with it. The result is a Verdict, which only this
// package can create, and which the operator needs in order to delete a running pod.
//
// [NextRollStep] chooses the next pods to replace in a rolling update. It is pure and keeps no plan: each step follows
// from the current state of the pods, so a restarted operator continues where the previous one stopped.
package gate
