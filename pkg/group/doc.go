// Package group is the group coordinator: Kafka's classic group protocol, the consumer protocol of KIP-848, online
// migration between them, and committed offsets. It is pure: it has no goroutines, clock, randomness or I/O.
//
// A Shard holds the groups of one partition of __consumer_offsets. Its owner loads the partition into it, passes it
// requests and the time, appends the batches from NextWrite, and calls the functions from TakeReplies. A response that
// reports a new assignment or an offset is released only after the records behind it are committed.
//
// The files follow the protocols: classic*.go, consumer*.go and offsets*.go. migrate.go converts a group from one protocol
// to the other. store.go writes the state in Kafka's record format, and load.go reads it back. memory.go estimates what a
// group retains, and shares.go and allowance.go decide whether it may grow.
package group
