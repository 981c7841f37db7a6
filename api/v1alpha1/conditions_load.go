package v1alpha1

// Reasons of Balanced that concern traffic and volumes.
const (
	// ReasonBrokerOverloaded: a broker's load stays 25% above the mean, or its volume is 70% full and 9% above the mean.
	// Remedy: run kubectl highwater rebalance, or set spec.rebalance.automatic. See docs/scaling.md#balancing-traffic.
	ReasonBrokerOverloaded = "BrokerOverloaded"
	// ReasonNoMoveHelps: a broker is overloaded, and the operator has found no moves that would lower that by 5%.
	// Remedy: spread the records over more partitions, remove explicit assignments, or raise
	// spec.reassignment.maxBytesPerSecond. See docs/scaling.md#balancing-traffic.
	ReasonNoMoveHelps = "NoMoveHelps"
	// ReasonRebalanceBudgetSpent: a broker is overloaded, and the moves that would help exceed the rest of today's budget.
	// Remedy: run kubectl highwater rebalance, or raise spec.rebalance.automatic.maxBytesPerDay.
	ReasonRebalanceBudgetSpent = "RebalanceBudgetSpent"
	// ReasonTrafficUnknown: a broker has not reported a whole window of traffic, as after a restart or with an older image.
	// It is reported only with spec.rebalance.automatic.
	ReasonTrafficUnknown = "TrafficUnknown"
)
