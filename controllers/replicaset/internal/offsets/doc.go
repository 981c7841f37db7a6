// Package offsets adapts the replication factor and the min ISR of __consumer_offsets to the size of the cluster. A
// broker creates the topic for the brokers that exist at that moment, and no Partition can name it. A min ISR other than
// coordinatortopic.MinISR is left alone.
package offsets
