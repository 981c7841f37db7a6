// Package history says of what clients saw of replicated logs whether that can have been: which records were lost,
// doubled, out of order, taken back. A history is a list of operations with their times by one monotonic clock and what
// each client was told; Check goes over it once. It knows nothing of the cluster: whatever it finds, a client could see.
//
// The kinds of violations are those of Jepsen's Kafka workload (jepsen.tests.kafka). Pipeline checks transactions.
package history
