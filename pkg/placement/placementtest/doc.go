// Package placementtest checks assignments for the tests of the code that places replicas. A layout has one letter per
// broker, which is its rack, or a dot for no rack. Broker IDs start at 0.
package placementtest
