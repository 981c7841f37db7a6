// Package topic reconciles Topics: it creates, grows and deletes Kafka topics, keeps their Partition objects, and
// summarizes the committed state of their partitions.
//
// The Topic controller sends CreateTopics and CreatePartitions itself, with the count from the spec, and creates
// Partitions only for partitions that exist. No view of the Partitions can therefore cause an intermediate count. It
// also sends every config change and reassignment, except that of a pinned partition. Its Partitions only report and
// pin (objects.go).
//
// A reconciliation reads the related objects (observe.go), and converts the spec for package topicplan (desired.go). It
// sends at most one request that creates or grows the topic (plan.go), applies the configs and the replication factor
// (apply.go), updates the Partitions (strays.go, children.go) and writes the status (states.go, status.go).
// deleteplan.go collects what the deletion rule needs to know of a deleted Topic.
package topic
