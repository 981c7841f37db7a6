// Package roll chooses the next pods to replace in a rolling update. It is pure and keeps no plan: each step follows
// from the current state of the pods, so a restarted operator continues where the previous one stopped.
package roll
