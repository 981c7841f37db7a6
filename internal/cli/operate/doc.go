// Package operate implements the restart and rebalance commands, and the latter's removal of a broker. Each edits the
// ReplicaSet's spec, and leaves the work to the operator.
package operate
