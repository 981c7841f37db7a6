package rebalance

import (
	"cmp"
	"slices"
)

const (
	// Relief starts at startPercent above the mean and continues down to targetPercent, so noise cannot restart it.
	// The goal is 10%, and noise would hide a broker that is just above a trigger there.
	startPercent, targetPercent = 9, 5
	// minLoad is the least to which those percentages apply, in bytes per second. It keeps a quiet cluster still.
	minLoad = 10 << 20
)

// A gauge has the level of each eligible broker: its load, or the bytes on its volume.
type gauge struct {
	*model
	volume bool
	level  []int64
	mean   int64
}

func (m *model) newGauge(volume bool) *gauge {
	g := &gauge{model: m, volume: volume}
	g.measure(g.weight)
	return g
}

func (g *gauge) measure(weight func(*partition, int) int64) {
	g.level = make([]int64, g.eligible)
	var sum int64
	for b := range g.level {
		for _, p := range g.held[b] {
			g.level[b] += weight(p, b)
		}
		sum += g.level[b]
	}
	g.mean = sum / int64(max(g.eligible, 1))
}

// weight is a replica's part of the level.
func (g *gauge) weight(p *partition, broker int) int64 {
	if g.volume {
		return p.bytes
	}
	return g.loadOf(p, p.traffic.median, broker)
}

// limit returns the level that is a percentage above the mean. A volume must also be filling up: to 60% for
// targetPercent, and to 70% for startPercent.
func (g *gauge) limit(percent int64) int64 {
	if g.volume {
		return max(g.mean+g.mean/100*percent, g.usableBytes/usablePercent*(60+10*(percent-targetPercent)/(startPercent-targetPercent)))
	}
	return g.mean + max(g.mean, minLoad)/100*percent
}

// ascending returns the brokers in the order of their levels.
func (g *gauge) ascending() []int {
	brokers := make([]int, g.eligible)
	for b := range brokers {
		brokers[b] = b
	}
	slices.SortStableFunc(brokers, func(a, b int) int { return cmp.Compare(g.level[a], g.level[b]) })
	return brokers
}

// above returns the brokers above a limit, the highest first.
func (g *gauge) above(percent int64) []int {
	brokers := slices.DeleteFunc(g.ascending(), func(b int) bool { return g.level[b] <= g.limit(percent) })
	slices.Reverse(brokers)
	return brokers
}

// staysAbove is above for the brokers that, with the current assignment, exceed the limit in all intervals but 1.
func (g *gauge) staysAbove(percent int64) []int {
	brokers := g.above(percent)
	if g.volume || len(brokers) == 0 {
		return brokers
	}
	times := make([]int, g.eligible)
	for i := range Samples {
		interval := gauge{model: g.model}
		interval.measure(func(p *partition, b int) int64 { return g.loadOf(p, p.traffic.Sample(i), b) })
		for _, b := range interval.above(percent) {
			times[b]++
		}
	}
	return slices.DeleteFunc(brokers, func(b int) bool { return times[b] < Samples-1 })
}

// target returns the level to which a broker is relieved. Next to one huge replica, moving the small ones gains nothing.
func (g *gauge) target(broker int) int64 {
	var heaviest int64
	for _, p := range g.held[broker] {
		if slices.Contains(p.replicas, broker) {
			heaviest = max(heaviest, g.weight(p, broker))
		}
	}
	return max(g.limit(targetPercent), heaviest+heaviest/100*targetPercent)
}

// isHandover reports whether a shift of Relieve passes the leadership to a follower, and so copies nothing.
func (s shift) isHandover() bool { return slices.Contains(s.partition.replicas, s.to) }

// amount is the part of the level that a shift transfers.
func (g *gauge) amount(s shift) int64 {
	if s.isHandover() {
		return s.partition.traffic.median.leadership(len(s.partition.replicas))
	}
	return g.weight(s.partition, s.from)
}
