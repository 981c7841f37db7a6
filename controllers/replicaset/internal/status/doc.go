// Package status computes a ReplicaSet's status and events from the snapshot and the results of the steps. It sends no
// requests.
//
// The progress of a starting node comes from its /startup route, every 10 s. The delay before a snapshot install counts
// as stalled restarts with the node's container, and when the operator loses or finds the quorum leader.
package status
