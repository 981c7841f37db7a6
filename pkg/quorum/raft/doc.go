// Package raft implements KRaft, Kafka's pull-based Raft (KIP-595, KIP-630, KIP-853, KIP-996), as a deterministic state
// machine. It takes the time and an event, and returns what to persist and send. It has no goroutines, clock, unseeded
// randomness or I/O, and never handles record bytes.
//
// Start with role.go (states) and node.go (the step function), then election.go, leader.go and follower.go. effects.go
// defines the contract with the executor, and distant.go saves round trips to a distant leader.
//
// A voter that loses its leader runs a pre-vote before it starts an election. Repeated failures lengthen the election
// timeout up to 8 times, to allow for slow disks. A leader that loses contact with a majority resigns. Nodes locate the
// leader through responses, the metadata log and node.yaml; a voter whose address changed sends UpdateRaftVoter.
package raft
