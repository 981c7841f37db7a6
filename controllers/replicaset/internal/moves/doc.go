// Package moves describes the cluster to the planner in package rebalance, and starts and cancels the reassignments
// that it plans. Scale-downs, rebalances and the offsets topic share it.
package moves
