package rebalance

import (
	"cmp"
	"math"
	"slices"
	"sync"
)

const (
	// byteTolerancePercent is how far a broker's bytes may be from the mean.
	byteTolerancePercent = 10
	// minByteTolerance keeps clusters with little data from being rebalanced by size.
	minByteTolerance = 256 << 20
	// usablePercent is how far a move that disregards the byte tolerance may fill a volume. The rest is for new
	// records, compaction and the reserve.
	usablePercent = 80
)

// band is the range of bytes per broker that counts as balanced.
type band struct {
	mean, tolerance int64
	// minShift is the least that an exchange must shift. Without it, a broker that holds one huge partition would
	// exchange all of its small ones for no visible effect.
	minShift int64
}

func newBand(m *model) band {
	var bytes, replicas int64
	for b := range m.eligible {
		bytes += m.bytes[b]
		replicas += int64(m.replicas.total[b])
	}
	mean := bytes / int64(m.eligible)
	return band{
		mean: mean, tolerance: max(mean/100*byteTolerancePercent, minByteTolerance),
		minShift: max(bytes/max(replicas, 1)/10, 1),
	}
}

// excess is the cost of a broker's bytes. It starts at 80% of the tolerance, so that the second move of a swap still
// prefers the right replica when the sizes have drifted back into the band since the first.
func (b band) excess(bytes int64) float64 {
	free := b.tolerance / 5 * 4
	over := float64(max(bytes-b.mean, b.mean-bytes, free) - free)
	return over * over
}

// admits reports whether shifts leave the bytes of every broker safely within the tolerance, or no further from the mean.
func (b band) admits(bytes []int64, shifts ...shift) bool {
	distance := func(bytes int64) int64 { return max(bytes-b.mean, b.mean-bytes) }
	admitted := func(broker int) bool {
		after := bytes[broker]
		for _, s := range shifts {
			switch broker {
			case s.from:
				after -= s.partition.bytes
			case s.to:
				after += s.partition.bytes
			}
		}
		return distance(after) <= max(distance(bytes[broker]), b.tolerance/10*9)
	}
	return !slices.ContainsFunc(shifts, func(s shift) bool { return !admitted(s.from) || !admitted(s.to) })
}

// worthwhile reports whether an exchange shifts enough bytes to justify those that it copies.
func (b band) worthwhile(exchange []shift) bool {
	shifted := exchange[0].partition.bytes
	for _, back := range exchange[1:] {
		shifted -= back.partition.bytes
	}
	return max(shifted, -shifted) >= max(b.minShift, copiedBytes(exchange)/10)
}

func (p *planner) excessChange(s shift) float64 {
	from, to, size := p.bytes[s.from], p.bytes[s.to], s.partition.bytes
	return (p.band.excess(from-size) - p.band.excess(from)) + (p.band.excess(to+size) - p.band.excess(to))
}

// hasRoom reports whether every receiver stays within the usable part of its volume. A replica that leaves in return does
// not count, because it is deleted only after its own copy has completed.
func (m *model) hasRoom(shifts ...shift) bool {
	return !slices.ContainsFunc(shifts, func(s shift) bool { return m.bytes[s.to]+s.partition.bytes > m.usableBytes })
}

func (m *model) byteGap(between pair) int64 { return m.bytes[between.from] - m.bytes[between.to] }

// evenBytes returns an exchange between the 2 brokers whose bytes differ most, among those that have one, or nil. The
// replica counts must be even. Without a preview, it leaves the second move of a swap to evenCounts.
func (p *planner) evenBytes() []shift {
	var pairs []pair
	for from := range p.eligible {
		for to := range p.eligible {
			outside := max(p.bytes[from]-p.band.mean, p.band.mean-p.bytes[to]) > p.band.tolerance
			if between := (pair{from, to}); outside && p.byteGap(between) > p.band.tolerance && !p.noExchange[between] {
				pairs = append(pairs, between)
			}
		}
	}
	p.sortByByteGap(pairs)
	previews := sync.OnceValue(p.newPreviews)
	for _, between := range pairs {
		if firsts := p.exchanges(between); len(firsts) > 0 {
			if !p.previewable() {
				return firsts[:1]
			}
			if exchange := previews().harmlessExchange(firsts); exchange != nil {
				return exchange
			}
		}
		p.noExchange[between] = true
	}
	return nil
}

// exchanges returns the first shifts of the exchanges between 2 brokers. The best is first: it comes closest to halving the
// difference in bytes while it copies little for what it shifts.
func (p *planner) exchanges(between pair) (firsts []shift) {
	heavy, light := between.from, between.to
	gap, countGap := p.byteGap(between), p.replicas.gap(heavy, light)
	ideal, most := gap/2, gap/4*3
	// A swap starts towards the broker with more replicas, so that evenCounts has to finish it.
	largeFirst := countGap <= 0
	var returnable []*partition // in ascending order of size
	if largeFirst && p.canFinishSwap(heavy, light) || !largeFirst && p.canFinishSwap(light, heavy) {
		returnable = slices.Collect(p.shiftable(light, heavy))
	}
	costs := map[shift]float64{}
	offer := func(first shift, shifted, copied int64) {
		// Without tiering, the second term is the size of the replica that moves in the wrong direction.
		cost := math.Abs(float64(shifted-ideal)) + float64(copied-shifted)/2
		lowest, seen := costs[first]
		if !seen {
			firsts, lowest = append(firsts, first), cost
		}
		costs[first] = min(lowest, cost)
	}
	for large := range p.shiftable(heavy, light) {
		forward := shift{large, heavy, light}
		if countGap > 0 && large.bytes >= p.band.minShift && large.bytes <= most {
			offer(forward, large.bytes, large.copied)
		}
		// With 9/11 of the size in return, the swap shifts 10% of the bytes that it copies. Tiered replicas copy less, so
		// their sizes can be closer.
		lowest, highest, highestUntiered := large.bytes-most, large.bytes-p.band.minShift, large.bytes/11*9
		candidates := nearest(returnable, min(large.bytes-ideal, highest, highestUntiered))
		if closer := min(large.bytes-ideal, highest); closer > highestUntiered {
			candidates = slices.Concat(candidates, slices.DeleteFunc(slices.Clone(nearest(returnable, closer)), func(small *partition) bool {
				return small.copied+large.copied == small.bytes+large.bytes
			}))
		}
		for _, small := range candidates {
			shifted, copied := large.bytes-small.bytes, large.copied+small.copied
			if small.bytes < lowest || small.bytes > highest || small.bytes > highestUntiered && shifted < copied/10 {
				continue
			}
			first := forward
			if !largeFirst {
				first = shift{small, light, heavy}
			}
			offer(first, shifted, copied)
		}
	}
	slices.SortStableFunc(firsts, func(a, b shift) int { return cmp.Compare(costs[a], costs[b]) })
	return firsts
}

// canFinishSwap reports whether evenCounts would consider moving a replica back after one has moved between 2 brokers.
func (m *model) canFinishSwap(from, to int) bool {
	total := m.replicas.total
	total[from], total[to] = total[from]-1, total[to]+1
	can := m.replicas.gap(to, from) <= swapGap && m.accepting()[from]
	total[from], total[to] = total[from]+1, total[to]-1
	return can
}

// nearest returns the last partition of at most the given size and the first that is larger.
func nearest(sorted []*partition, bytes int64) []*partition {
	i, _ := slices.BinarySearchFunc(sorted, bytes+1, func(p *partition, bytes int64) int { return cmp.Compare(p.bytes, bytes) })
	return sorted[max(i-1, 0):min(i+1, len(sorted))]
}
