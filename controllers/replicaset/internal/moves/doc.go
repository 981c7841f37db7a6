// Package moves describes the cluster to the planner in package rebalance, and starts and cancels the reassignments
// that it plans. Scale-downs, rebalances and the offsets topic share it.
//
// The code in coordinator_*.go adapts the replication factor of the coordinators' topics, __consumer_offsets and
// __transaction_state, to the size of the cluster. A broker creates each for the brokers that exist at that moment, and
// no Partition can name them.
//
// New replicas go to the racks and brokers that have the fewest, and existing ones stay. Raising waits up to 2 minutes
// and minReadySeconds for starting brokers, then uses those that are available. It skips partitions without a leader or
// with a replica out of sync. Lowering drops a replica only while every other one is in sync, intact, and on an
// available broker whose PVC is not being deleted.
//
// The topics follow the cluster's default min ISR, unless they have their own.
package moves
