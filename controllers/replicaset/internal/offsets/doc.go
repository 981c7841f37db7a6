// Package offsets adapts the replication factor and the min ISR of __consumer_offsets to the size of the cluster.
package offsets
