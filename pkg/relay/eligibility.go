package relay

import (
	"fmt"
	"time"
)

// Follower is what decides whether an in-sync follower of a relayed topic uses the relay. The operator explains the result with the
// same rule.
type Follower struct {
	HasBucket  bool
	LagTimeMax time.Duration
	// Flushes is set if the follower fsyncs before it acknowledges, which excludes pipelining.
	Flushes          bool
	Rack, LeaderRack string
}

// Obstacle returns why the follower cannot use the relay, with the remedy, or "".
func (f Follower) Obstacle() string {
	switch {
	case !f.HasBucket:
		return "the brokers have no bucket; set spec.tieredStorage"
	case f.Rack == "" || f.LeaderRack == "":
		return "the brokers' zones are unknown; set spec.rack"
	case f.LagTimeMax < MinLagTime:
		return fmt.Sprintf("a slow store could shrink an ISR; raise spec.defaults.replicaLagTimeMax to at least %v", MinLagTime)
	case f.Flushes:
		return "its followers fsync each record; set its flush.messages to 9223372036854775807, and spec.defaults.flush to Auto " +
			"with its replicas on separate Nodes"
	}
	return ""
}

// Relays reports whether the follower uses the relay. Within a zone, that would only add cost.
func (f Follower) Relays() bool { return f.Obstacle() == "" && f.Rack != f.LeaderRack }
