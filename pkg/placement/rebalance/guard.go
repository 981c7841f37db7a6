package rebalance

import "slices"

// countSlackPercent is how far Relieve may take a broker's replica and leader counts from the mean.
const countSlackPercent = 10

// A guard keeps the moves of Relieve from harming the goals of Plan.
type guard struct {
	*model
	// maxGap has the largest allowed failure.gap of each broker.
	maxGap []int
	// maxBytes keeps a move from filling a volume so far that it needs relief itself.
	maxBytes int64
	throttle int64
	// arriving has the write rate of each broker's new replicas. leaving has the bytes that it frees only later.
	arriving, leaving []int64
}

func newGuard(m *model, throttle int64) *guard {
	m.scopes = []*scope{m.clusterScope()}
	g := &guard{
		model: m, maxBytes: m.newGauge(true).limit(targetPercent), throttle: throttle,
		arriving: make([]int64, m.eligible), leaving: make([]int64, m.eligible),
	}
	for _, f := range m.scopes[0].failures {
		g.maxGap = append(g.maxGap, max(f.gap(), f.tolerance))
	}
	return g
}

// allows reports whether a shift is a possible copy, or else a possible handover.
func (g *guard) allows(s shift, copies bool) bool {
	p, rates := s.partition, s.partition.traffic.median
	if !copies {
		return !p.locked && p.replicas[0] == s.from && s.isHandover()
	}
	// A volume that is already too full may still take a small replica in return for a large one.
	room := max(g.usableBytes-g.bytes[s.to]-g.leaving[s.to], g.usableBytes/1000)
	return g.canShift(p, s.from, s.to) && p.bytes <= room &&
		(rates.RackRead == nil || g.rack[s.from] == g.rack[s.to]) &&
		(g.throttle == 0 || g.arriving[s.to]+rates.Write <= g.throttle/2)
}

// try applies shifts between 2 brokers, unless they harm the counts, a volume or failover.
func (g *guard) try(shifts []shift) bool {
	first := shifts[0]
	copies := !first.isHandover()
	if len(shifts) == 1 && !g.keepsCounts(first) {
		return false
	}
	maxFrom, maxTo := max(g.bytes[first.from], g.maxBytes), max(g.bytes[first.to], g.maxBytes)
	var undo []func()
	for _, s := range shifts {
		undo = append(undo, g.save(s.partition))
		g.edit(s.partition, s.transferRole)
	}
	if g.bytes[first.from] > maxFrom || g.bytes[first.to] > maxTo || !g.keepsFailover() {
		for _, restore := range slices.Backward(undo) {
			restore()
		}
		return false
	}
	if copies {
		for _, s := range shifts {
			g.arriving[s.to] += s.partition.traffic.median.Write
			g.leaving[s.from] += s.partition.bytes
		}
	}
	return true
}

// transferRole gives the receiver the giver's place in the assignment.
func (s shift) transferRole() {
	p := s.partition
	p.locked = true
	if s.isHandover() {
		p.prefer(s.to)
	} else {
		p.replicas[slices.Index(p.replicas, s.from)] = s.to
	}
}

func (g *guard) keepsCounts(s shift) bool {
	hasSlack := func(t tally) bool {
		sum := 0
		for _, n := range t.total[:g.eligible] {
			sum += n
		}
		slack := max(sum*countSlackPercent/100, g.eligible-1)
		return t.gap(s.from, s.to) > 0 || (t.total[s.from]-1)*g.eligible >= sum-slack && (t.total[s.to]+1)*g.eligible <= sum+slack
	}
	return (s.isHandover() || hasSlack(g.replicas)) && (s.partition.replicas[0] != s.from || hasSlack(g.leaders))
}

// keepsFailover errs on the safe side: the controller's elections are at least as even as the predicted heirs.
func (g *guard) keepsFailover() bool {
	for b, limit := range g.maxGap {
		if g.scopes[0].failures[b].gap() > limit {
			return false
		}
	}
	return true
}
