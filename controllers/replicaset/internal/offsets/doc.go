// Package offsets adapts the replication factor and the min ISR of the coordinators' topics, __consumer_offsets and
// __transaction_state, to the size of the cluster. A broker creates each for the brokers that exist at that moment, and no
// Partition can name them. A min ISR other than coordinatortopic.MinISR is left alone.
//
// New replicas go to the racks and brokers that have the fewest, and existing ones stay. Raising waits up to 2 minutes
// and minReadySeconds for starting brokers, then uses those that are available. It skips partitions without a leader or
// with a replica out of sync. Lowering drops a replica only while every other one is in sync, intact, and on an
// available broker whose PVC is not being deleted.
//
// Without a default in the spec, a topic gets min ISR 2 when it is created with 3 replicas or raised to 3, but not if
// it already has 3. That value is removed when the factor falls below 3 or the spec sets another default.
package offsets
