// Package controllers contains the operator's envtest suite. The operator itself is in the subpackages.
//
// Packages replicaset and partition hold the two reconcilers, and setup registers them with a manager. They use specs
// to build child objects, topicplan to decide on Kafka topics, cluster to read metadata and send admin requests, and report to write status and events.
package controllers
