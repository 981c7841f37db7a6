// Package rollout performs rolling updates. gate.NextRollStep chooses the next nodes; this package checks that they can be
// replaced, and stops them.
//
// A pod is broken if it is pending, if its container is not running, or if it has run for 2 minutes without becoming
// ready or making progress and is not an unfenced broker. While an updated pod is unavailable, a pod that has started
// counts as broken only after 2 minutes of not being ready. A quorum leader with an unmet readiness gate does not wait
// to restart last.
package rollout
