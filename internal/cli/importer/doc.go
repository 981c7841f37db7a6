// Package importer implements "highwater import", which prints Topic and User manifests for the topics and principals of
// another Kafka installation.
//
// A reader (strimzi*.go for manifests, kafka*.go for a running cluster) describes each topic as a source and each
// principal as an account. convert.go turns the sources into Topics and users.go the accounts into Users, and every stage
// records what it cannot carry over in a report.
package importer
