// Package mirror reconciles Mirrors. All Mirrors of a ReplicaSet are reconciled together, because they share the brokers'
// Secret and compete for topic names.
//
// A reconciliation gives the brokers the sources and credentials (sources.go), polls their reports, sends the admin requests
// that mirrorplan decides (act.go), keeps a Partition for each mirrored partition (children.go), and writes the status
// (status.go). The operator never connects to a source: a broker describes it, in the background (discovery.go).
//
// A Mirror has no finalizer. Its topics remain read-only when it is deleted, so that nothing diverges by accident.
package mirror
