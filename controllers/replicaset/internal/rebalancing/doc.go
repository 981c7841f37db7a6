// Package rebalancing spreads replicas and preferred leaders evenly when the spec requests it, and detects an uneven
// placement.
package rebalancing
