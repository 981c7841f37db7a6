// Package partition reconciles Partitions: it creates, configures, reassigns and deletes Kafka topics and partitions,
// and reports their committed state.
//
// A reconciliation reads the few other Partitions that it depends on (siblings.go), and validates the Partition against
// them (family.go). It sends at most one admin request, which package topicplan chooses (plan.go), and derives status and
// events from the committed metadata (status.go, events.go). A deleted Partition passes its deletion policy to its siblings
// (policy.go), and the last one may delete the topic (deleteplan.go). A Partition that belongs to a Topic (owner.go), or
// views one (view.go), only reports and pins; one may stay until its Topic is finalized (witness.go).
//
// Outages are reconciled first (rank.go), the events of a mass change are summarized on the ReplicaSet (summary.go), and a
// new Partition gets its finalizer and its status in one write each (creation.go).
//
// # Undone changes
//
// An ISR change can be undone before a status shows it. undone.go reports each replica's latest exit from the metadata
// log in the past tense, if the replica is back in sync and not flapping. Lag then appears as OutOfSync unless the
// leader's report has arrived, and a failed disk as OutOfSync or NodeFenced. UnderMinISR and MinISRRestored accompany
// an exit that put the partition below an unchanged min ISR. Earlier exits, undone joins and undone clean elections
// leave no event, nor does an exit that a metadata snapshot covers before it is reported.
package partition
