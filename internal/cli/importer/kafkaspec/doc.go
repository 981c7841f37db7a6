// Package kafkaspec converts Strimzi's Kafka and KafkaNodePool resources to the spec of a ReplicaSet.
//
// Reading a field marks it, and every field that is left unmarked is reported as dropped, so a field that Strimzi adds
// later cannot be lost silently. A setting that restricts access is never dropped by itself: the listener or the cluster
// that it protects is left out with it.
package kafkaspec
