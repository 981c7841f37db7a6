// Package placement deterministically assigns replicas to brokers, given their replica and leader counts.
//
// These counts do not show which broker takes over from which, so the result does not spread the leaderships of a failed
// broker. The controller and the operator also count that.
package placement
