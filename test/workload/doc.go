// Package workload writes numbered records with a real Kafka client, notes which were acknowledged, and reads
// everything back to see that each of those is there once and in order.
//
// A [Monitor] produces to every partition of a cluster and checks its committed metadata, independently of the
// operator. It runs in the test process on the local backend, and in a client pod on real kubelets.
//
// A [Follower] follows a cluster's committed metadata in the background, independently of the operator. It uses the
// product's observer; a test of that code uses rawlog.
//
// A [Ledger] writes transactions and remembers their outcome, to check any mix of Apache Kafka and Highwater against
// it. Its producers are plain data, so a transaction can stay open while one server replaces another.
package workload
