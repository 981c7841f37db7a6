// Package clustertest provides a fake cluster for reconciler tests.
//
// Admin calls become the requests that the operator sends to a real cluster, and the real controller decides them, as
// it does the proposal of [Cluster.Join]. Only the voter set is simulated here.
//
// A test arranges any other metadata with [Cluster.Commit] and its helpers, which bypass the controller. The controller
// takes that metadata as it is and does nothing by itself: it writes no bootstrap records, and neither shrinks an ISR
// nor elects a leader when a test fences a broker.
package clustertest
