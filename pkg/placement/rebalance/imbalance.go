package rebalance

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
)

// Imbalance describes the worst imbalance in one sentence, or returns "" if there is none beyond the tolerance. It
// ignores Bytes and reports only what Plan can improve without them. While failover is uneven, it takes about as long as
// Plan.
func Imbalance(c Cluster) string {
	m := newModel(c)
	if m.eligible == 0 {
		return ""
	}
	if p := m.firstCrowded(); p != nil {
		return fmt.Sprintf("partition %s-%d is not spread evenly over the racks", p.name, p.index)
	}
	if worst := m.unevenReplicas(); worst.found {
		return m.describe(worst.value, m.replicas, "replica")
	}
	if worst := m.unevenLeaders(); worst.found {
		return m.describe(worst.value, m.leaders, "preferred leader")
	}
	if !m.clusterScope().exceeds(2) { // This spares most clusters the cost of unevenFailover.
		return ""
	}
	return unevenFailover(c)
}

// unevenFailover describes the first failure that exceeds twice the cluster's tolerance, and that Plan can improve.
func unevenFailover(c Cluster) string {
	m := newSortedModel(c.unsized())
	m.predictFailover()
	p, rotatable := newPlanner(m), sync.OnceValue(func() bool { return m.leaderCycle() != nil })
	for failed := range m.eligible {
		f := &m.scopes[0].failures[failed]
		idlest, busiest := f.extremes()
		if idlest < 0 || min(f.load(busiest)-f.load(idlest), f.inherits[busiest]-f.inherits[idlest]) <= 2*f.tolerance {
			continue
		}
		// The swap must be possible with a limit of 1 reassignment too.
		if p.swapFor(failed, false) != nil || rotatable() {
			return m.describeFailure(failed)
		}
	}
	return ""
}

// maxRehearsedPlans bounds the time of MissedTarget, and rehearsedLimit the reassignments of each of its plans.
const maxRehearsedPlans, rehearsedLimit = 32, 64

// MissedTarget describes a failure that misses the failover target by any amount, but only if a rehearsed rebalance
// reaches that target. Otherwise it returns "". It ignores Bytes.
func MissedTarget(c Cluster) string {
	c = c.unsized()
	m := newSortedModel(c)
	failed := m.firstMiss()
	if failed < 0 {
		return ""
	}
	for range maxRehearsedPlans {
		moves := Plan(c, rehearsedLimit)
		if len(moves) == 0 {
			break
		}
		if c = c.after(moves); c.meetsTarget() {
			return m.describeFailure(failed)
		}
	}
	return ""
}

func (m *model) describeFailure(failed int) string {
	f := &m.scopes[0].failures[failed]
	idlest, busiest := f.extremes()
	return fmt.Sprintf("if broker %d fails, broker %d leads %d partitions and broker %d leads %d",
		m.ids[failed], m.ids[busiest], f.load(busiest), m.ids[idlest], f.load(idlest))
}

// firstCrowded returns the first partition by name that could be spread more evenly over the racks, or nil.
func (m *model) firstCrowded() *partition {
	var first *partition
	for i := range m.partitions {
		p := &m.partitions[i]
		for range m.rackShifts(p) {
			if first == nil || cmp.Or(strings.Compare(p.name, first.name), cmp.Compare(p.index, first.index)) < 0 {
				first = p
			}
			break
		}
	}
	return first
}

// unevenReplicas compares each broker with the emptiest in its rack and the emptiest in the cluster. Both are always
// accepting.
func (m *model) unevenReplicas() (worst cheapest[pair]) {
	byCount := func(a, b int) int { return cmp.Or(m.replicas.gap(a, b), cmp.Compare(a, b)) }
	emptiest := 0
	for b := range m.eligible {
		if byCount(b, emptiest) < 0 {
			emptiest = b
		}
	}
	for _, members := range m.members {
		if len(members) == 0 {
			continue
		}
		targets := []int{emptiest, slices.MinFunc(members, byCount)}
		for _, from := range members {
			for _, to := range targets {
				if slices.ContainsFunc(m.held[from], func(p *partition) bool { return m.canShift(p, from, to) }) {
					offerUneven(&worst, m.replicas, pair{from, to})
				}
			}
		}
	}
	return worst
}

// unevenLeaders compares the preferred leader of each partition with its followers.
func (m *model) unevenLeaders() (worst cheapest[pair]) {
	for i := range m.partitions {
		p := &m.partitions[i]
		for _, to := range p.replicas {
			if m.reorderable(p) && to < m.eligible {
				offerUneven(&worst, m.leaders, pair{p.replicas[0], to})
			}
		}
	}
	return worst
}

// offerUneven offers a pair whose counts differ by more than the tolerance. Random placement gives counts with a
// standard deviation of about their square root, and the extremes of a cluster are rarely 6 of those apart.
func offerUneven(worst *cheapest[pair], t tally, between pair) {
	high, gap := float64(t.total[between.from]), float64(t.gap(between.from, between.to))
	if gap > max(1, min(high/2, max(high/5, 6*math.Sqrt(high)))) {
		worst.offer(between, cost{-gap, float64(between.to), float64(between.from)})
	}
}

func (m *model) describe(between pair, t tally, noun string) string {
	if t.total[between.to] != 1 {
		noun += "s"
	}
	return fmt.Sprintf("broker %d has %d %s and broker %d has %d",
		m.ids[between.to], t.total[between.to], noun, m.ids[between.from], t.total[between.from])
}
