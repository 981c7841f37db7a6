// Package cluster connects the operator to the nodes of each ReplicaSet.
//
// A Registry holds one Connection per ReplicaSet. A Connection follows the metadata log as an observer (State), streams
// node events from each node's /facts endpoint (FactBook), and sends Kafka admin requests to the active controller
// (Admin, Maintenance). Each Change triggers reconciliation of the affected objects.
//
// Each response of /facts also has the node's current state, a [nodeapi.Report], of which the FactBook keeps the last.
// The table polls lists the few routes that are read periodically, and routes.go the timeout and size limit of each route.
//
// An [ISRExitLog] remembers when and why replicas left the ISR. The current metadata does not show that once the broker
// has registered again or the replica has rejoined.
package cluster
