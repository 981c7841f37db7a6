// Package operate implements the restart, rebalance and rotate commands, and rebalance's removal of a broker. Each edits
// the spec of a ReplicaSet or a User, and leaves the work to the operator.
package operate
