// Package kafkacluster formats and runs Apache Kafka nodes for tests and benchmarks. It uses hack/kafka/run.sh, so the
// working directory must be the root of the repository.
//
// [Fetch] finds Apache Kafka for proofs that run beside it.
package kafkacluster
