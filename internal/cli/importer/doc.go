// Package importer implements "highwater import", which prints manifests for the clusters, topics and principals of
// another Kafka installation.
//
// A reader (strimzi*.go for manifests, kafka*.go for a running cluster) describes each topic as a source and each
// principal as an account. convert.go turns the sources into Topics and users.go the accounts into Users, and every stage
// records what it cannot carry over in a report. The package kafkaspec converts the spec of a cluster.
package importer
