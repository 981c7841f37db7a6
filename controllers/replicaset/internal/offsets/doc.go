// Package offsets adapts the replication factor and the min ISR of the coordinators' topics, __consumer_offsets and
// __transaction_state, to the size of the cluster. A broker creates each for the brokers that exist at that moment, and no
// Partition can name them. A min ISR other than coordinatortopic.MinISR is left alone.
package offsets
