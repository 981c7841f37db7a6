package rebalance

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// maxHeaviest limits Overload.Partitions.
const maxHeaviest = 3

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

// FindOverload returns the worst overload, or nil. It repeats its previous result for as long as that is roughly true,
// so noise does not change it. bytesPerSecond is that of Limits.
func FindOverload(c Cluster, bytesPerSecond int64, previous *Overload) *Overload {
	m := newSortedModel(c)
	for _, kind := range []struct {
		volume       bool
		begins, ends int64 // for gauge.limit
	}{{true, startPercent, 7}, {false, 25, 15}} {
		g := m.newGauge(kind.volume)
		worst := g.staysAbove(kind.begins)
		if previous != nil && previous.Volume == kind.volume {
			b := slices.Index(m.ids, previous.Broker)
			if slices.Contains(g.above(kind.ends), b) && (len(worst) == 0 || roughly(g.level[b], g.level[worst[0]])) {
				return g.overload(b, bytesPerSecond, *previous)
			}
		}
		if len(worst) > 0 {
			return g.overload(worst[0], bytesPerSecond, Overload{})
		}
	}
	return nil
}

func roughly(a, b int64) bool { return 5*min(a, b) >= 4*max(a, b) }

// overload updates the fields of o that are no longer true.
func (g *gauge) overload(broker int, bytesPerSecond int64, o Overload) *Overload {
	o.Broker, o.Volume = g.ids[broker], g.volume
	if percent := 100 * g.level[broker] / max(g.mean, 1); !roughly(percent, int64(o.Percent)) {
		o.Percent = int32(percent)
	}
	o.Partitions = g.heaviest(broker, o.Partitions)
	gainPercent := int64(5)
	if o.Unmovable {
		gainPercent = 10
	}
	o.Unmovable = !g.canRelieve(broker, gainPercent, bytesPerSecond)
	return &o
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
