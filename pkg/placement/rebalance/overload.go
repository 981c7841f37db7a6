package rebalance

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// maxHeaviest limits Overload.Partitions.
	maxHeaviest = 3
	// maxProbed limits the searches for relief. One hot partition can overload the brokers of all its replicas.
	maxProbed = 8
)

// Overload describes a broker that stays well above the others.
type Overload struct {
	Broker ident.NodeID
	// Volume is set if the excess is in the stored bytes, and not in the load.
	Volume bool
	// Percent compares the broker with the mean, which is 100.
	Percent int32
	// Partitions names those that contribute most.
	Partitions []string
	// Unmovable is set if Relieve cannot make a real difference.
	Unmovable bool
}

// FindOverload returns the worst overload that moves can relieve, or else the worst one, or nil. It repeats its previous
// result for as long as that is roughly true, so noise does not change it. bytesPerSecond is that of Limits.
func FindOverload(c Cluster, bytesPerSecond int64, previous *Overload) *Overload {
	gainPercent := int64(5)
	if previous != nil && previous.Unmovable {
		gainPercent = 10
	}
	var unmovable *Overload
	m := newSortedModel(c)
	for _, volume := range []bool{true, false} {
		if unmovable != nil { // canRelieve has changed the model.
			m = newSortedModel(c)
		}
		g := m.newGauge(volume)
		for _, o := range g.overloads(previous) {
			o.Unmovable = !g.canRelieve(slices.Index(m.ids, o.Broker), gainPercent, bytesPerSecond)
			if !o.Unmovable {
				return &o
			}
			unmovable = cmp.Or(unmovable, &o)
		}
	}
	return unmovable
}

// overloads describes the worst brokers. The previous one counts down to a lower limit, and wins a near tie.
func (g *gauge) overloads(previous *Overload) (all []Overload) {
	begins, ends := int64(25), int64(15) // for gauge.limit
	if g.volume {
		begins, ends = startPercent, 7
	}
	brokers, kept := g.staysAbove(begins), -1
	brokers = brokers[:min(len(brokers), maxProbed)]
	if previous != nil && previous.Volume == g.volume {
		if b := slices.Index(g.ids, previous.Broker); slices.Contains(g.above(ends), b) {
			kept, brokers = b, slices.DeleteFunc(brokers, func(other int) bool { return other == b })
			muchWorse := 0
			for muchWorse < len(brokers) && g.level[brokers[muchWorse]] > g.level[b] && !roughly(g.level[b], g.level[brokers[muchWorse]]) {
				muchWorse++
			}
			brokers = slices.Insert(brokers, muchWorse, b)
		}
	}
	for _, b := range brokers {
		var known Overload
		if b == kept {
			known = *previous
		}
		all = append(all, g.overload(b, known))
	}
	return all
}

func roughly(a, b int64) bool { return 5*min(a, b) >= 4*max(a, b) }

// overload updates the figures of o that are no longer true.
func (g *gauge) overload(broker int, o Overload) Overload {
	o.Broker, o.Volume = g.ids[broker], g.volume
	if percent := 100 * g.level[broker] / max(g.mean, 1); !roughly(percent, int64(o.Percent)) {
		o.Percent = int32(percent)
	}
	o.Partitions = g.heaviest(broker, o.Partitions)
	return o
}

// heaviest names a broker's heaviest partitions. It returns previous if those weigh roughly as much.
func (g *gauge) heaviest(broker int, previous []string) (names []string) {
	held := slices.Clone(g.held[broker])
	slices.SortStableFunc(held, func(a, b *partition) int { return cmp.Compare(g.weight(b, broker), g.weight(a, broker)) })
	var sum, previousSum int64
	for i, p := range held {
		name, weight := fmt.Sprintf("%s-%d", p.name, p.index), g.weight(p, broker)
		if i < maxHeaviest && weight > sum/20 {
			names = append(names, name)
			sum += weight
		}
		if slices.Contains(previous, name) {
			previousSum += weight
		}
	}
	if roughly(previousSum, sum) {
		return previous
	}
	return names
}
