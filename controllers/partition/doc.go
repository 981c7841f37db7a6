// Package partition reconciles Partitions: it creates, configures, reassigns and deletes Kafka topics and partitions,
// and reports their committed state.
//
// A reconciliation validates the Partition against the others of its topic (family.go), sends at most one admin request
// (plan.go, act.go), and derives status and events from the committed metadata (status.go, events.go). A deleted
// Partition passes its deletion policy to its siblings (policy.go), and the last one may delete the topic
// (deleteplan.go). A Partition that belongs to a Topic is configured, reassigned and reported in the same way, but never
// creates or deletes anything (owner.go).
//
// Outages are reconciled first (rank.go), the events of a mass change are summarized on the ReplicaSet (summary.go), and a
// new Partition gets its finalizer and its status in one write each (creation.go).
package partition
