package node

import (
	"testing"
)

// What the nodes of a cluster say of themselves and the leader of them fits together.
func TestQuorumMetricsOfAClusterFitTogether(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 1)
	c.waitReady(1000, 1001, 1002, 0)
	c.createTopic("orders", 1, 1, nil)
	leader := c.quorumLeader(1000)
	for id := range c.nodes {
		state := "observer"
		switch {
		case id == leader:
			state = "leader"
		case id >= 1000:
			state = "follower"
		}
		for _, s := range []string{"leader", "follower", "observer", "candidate", "prospective", "unattached", "resigned"} {
			want := 0.0
			if s == state {
				want = 1
			}
			c.wantMetric(id, `highwater_quorum_state{state="`+s+`"}`, want)
		}
		c.wantMetric(id, "highwater_quorum_leader_id", float64(leader))
		c.wantMetric(id, "highwater_quorum_voters", 3)
		c.wantMetric(id, "highwater_quorum_uncommitted_voter_change", 0)
		c.wantMetric(id, "highwater_metadata_version", 27)
		c.wantMetric(id, "highwater_metadata_eligible_leader_replicas_version", 1)
		for name, ok := range map[string]func(float64) bool{
			"highwater_quorum_epoch":                  func(v float64) bool { return v >= 1 },
			"highwater_quorum_election_seconds_count": func(v float64) bool { return v >= 1 },
			"highwater_metadata_applied_offset":       func(v float64) bool { return v > 3 },
			"highwater_metadata_applied_age_seconds":  func(v float64) bool { return v >= 0 && v < 30 },
			"highwater_metadata_log_end_epoch":        func(v float64) bool { return v >= 1 },
		} {
			c.waitMetric(id, name, ok)
		}
		// Of each node the leader knows how far it is; the others say nothing of it.
		_, err := c.metric(id, `highwater_quorum_replica_lag{node="0"}`)
		if (err == nil) != (id == leader) {
			t.Errorf("node %d tells the lag of node 0: %v", id, err)
		}
	}
	c.wantMetric(leader, "highwater_quorum_observers", 1)
	c.waitMetric(leader, "highwater_quorum_commit_seconds_count", atLeast(2))
	for _, node := range []string{"0", "1000", "1001", "1002"} {
		for name, ok := range map[string]func(float64) bool{
			"highwater_quorum_replica_lag":                func(v float64) bool { return v >= 0 && v < 20 },
			"highwater_quorum_replica_log_start_distance": func(v float64) bool { return v > 3 },
		} {
			c.waitMetric(leader, name+`{node="`+node+`"}`, ok)
		}
	}
}
