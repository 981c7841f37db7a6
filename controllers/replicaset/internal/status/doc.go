// Package status computes a ReplicaSet's status and events from the snapshot and the results of the steps. It sends no
// requests.
package status
