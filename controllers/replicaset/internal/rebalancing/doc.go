// Package rebalancing spreads replicas, preferred leaders and traffic evenly when the spec requests it, and detects an
// uneven placement and overloaded brokers.
package rebalancing
