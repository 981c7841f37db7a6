package rebalance

import "slices"

// maxTrialEffort bounds the partitions and pairs of brokers that one series of trials visits.
const maxTrialEffort = 1 << 17

// trials judges edits that change the leader counts, and with them every failure, by predicting all elections again.
// That is affordable in small clusters, where a single leadership decides whether the tolerance is met.
type trials struct {
	*model
	cost, left int
}

// newTrials allows no trial unless the cluster's scope has a cost.
func (m *model) newTrials() *trials {
	t := &trials{model: m, cost: m.failoverCost()}
	if t.cost >= clusterWeight {
		t.left = maxTrialEffort / m.size()
	}
	return t
}

// try keeps an edit if it lowers the failover cost, and reports whether it did. It leaves the scopes out of date if not.
func (t *trials) try(p *partition, change func()) bool {
	if t.left == 0 {
		return false
	}
	t.left--
	replicas := slices.Clone(p.replicas)
	t.edit(p, change)
	if t.predictFailover(); t.failoverCost() < t.cost {
		return true
	}
	t.edit(p, func() { copy(p.replicas, replicas) })
	return false
}
