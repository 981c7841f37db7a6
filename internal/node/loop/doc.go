// Package loop provides what the node's goroutines share: a clock, wake-up channels, goroutine groups, and a watchdog that
// detects stuck loops.
//
// The watchdog covers the quorum, the controller, metadata publishing and application, heartbeats, ISR updates, replica
// timers, and the checkpoint loop, which takes every replica's lock. Waiting for a peer does not count as stuck.
//
// A [Queue] runs background work on a limited number of goroutines.
package loop
