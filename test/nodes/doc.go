// Package nodes runs highwater-node processes with nothing around them, for proofs and benchmarks that need neither
// Kubernetes nor an operator: a quorum of voters, and data nodes that follow it.
//
// One group of its tests, bad*_test.go, gives real node processes what is wrong: corrupt batches, unknown and oversized
// requests, damaged files, volumes of others. Each must be refused with Kafka's error, repaired with a line in the log,
// or end the node with a message that says what to do.
//
// Another, idempotence*_test.go, kills and restarts node processes under idempotent producers that have several batches
// in flight, and reads back that each value is there once, in order, where its acknowledgement said.
package nodes
