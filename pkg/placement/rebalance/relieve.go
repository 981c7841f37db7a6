package rebalance

import (
	"cmp"
	"math"
	"slices"
	"sync"
)

const (
	// maxReliefMoves limits the result of Relieve to what status.rebalance.relief.moves holds.
	maxReliefMoves = 100
	// One step considers maxReceivers for each replica, tries the best maxOffers, and maxReturns for each of those.
	maxReceivers, maxOffers, maxReturns = 4, 128, 8
	// marginPercent is how far a receiver must end below the giver's former level. Smaller noise cannot revert a move.
	marginPercent = 3
	// moveBytes is the cost of any move, in copied bytes.
	moveBytes = 1 << 20
)

// Limits bound one result of Relieve.
type Limits struct {
	// Copies is the number of new replicas. The second move of a swap can exceed it.
	Copies int
	// Bytes is what those replicas may copy together.
	Bytes int64
	// BytesPerSecond is the throttle of each receiving broker, or 0. A replica must be able to catch up under it.
	BytesPerSecond int64
}

// Started has the kinds of relief that continue down to their target, although they no longer exceed their trigger.
type Started struct{ Volumes, Loads bool }

// Relieve returns the next moves that take bytes off the fullest volumes or load off the busiest brokers, and the bytes
// that they copy. The caller completes all of them and calls it again with both kinds started, until it returns none.
func Relieve(c Cluster, limits Limits, started Started) (moves []Move, bytes int64) {
	m := newSortedModel(c)
	volumes, loads := m.newGauge(true), m.newGauge(false)
	sharedGuard := sync.OnceValue(func() *guard { return newGuard(m, limits.BytesPerSecond) })
	for _, stage := range []struct {
		gauge           *gauge
		copies, started bool
	}{{volumes, true, started.Volumes}, {loads, false, started.Loads}, {loads, true, started.Loads}} {
		givers := stage.gauge.above(targetPercent)
		if !stage.started {
			givers = stage.gauge.staysAbove(startPercent)
		}
		if len(givers) == 0 {
			continue
		}
		r := relief{gauge: stage.gauge, guard: sharedGuard(), left: limits}
		r.run(givers, stage.copies)
		if len(r.moves) > 0 {
			return r.moves, limits.Bytes - r.left.Bytes
		}
	}
	return nil, 0
}

// A relief is a greedy search that lowers the highest levels of a gauge.
type relief struct {
	*gauge
	guard *guard
	left  Limits
	moves []Move
}

func (r *relief) full() bool { return len(r.moves)+2 > maxReliefMoves }

// run relieves the highest of the givers, step by step, with either handovers or copies.
func (r *relief) run(givers []int, copies bool) {
	for len(givers) > 0 && !r.full() && (!copies || r.left.Copies > 0) {
		giver := slices.MaxFunc(givers, func(a, b int) int { return cmp.Compare(r.level[a], r.level[b]) })
		if r.level[giver] <= r.target(giver) || !r.step(giver, copies) {
			givers = slices.DeleteFunc(givers, func(b int) bool { return b == giver })
		}
	}
}

// A trade is a shift, and possibly one in return that keeps the counts even.
type trade struct {
	shifts        []shift
	amount, bytes int64
	// value is the reduction of the excess per copied byte. It is not positive if the trade does not help.
	value float64
}

func (r *relief) newTrade(shifts ...shift) trade {
	first := shifts[0]
	t := trade{shifts: shifts, amount: r.amount(first)}
	if len(shifts) > 1 {
		t.amount -= r.amount(shifts[1])
	}
	if !first.isHandover() {
		t.bytes = max(copiedBytes(shifts), 1) // A budget of 0 allows no copy, even of an empty partition.
	}
	from, to, target := r.level[first.from], r.level[first.to], r.limit(targetPercent)
	if over := to + t.amount - (from - from/100*marginPercent); over > 0 {
		t.value = -float64(over)
	} else if t.amount > max(r.amount(first)/10, r.minAmount(first.from)) {
		// Excess that is only passed on has some value, because the receiver may have better ways to shed it.
		passedOn := max(to+t.amount-max(to, target), 0)
		t.value = float64(min(t.amount, from-target)-passedOn/4*3) / float64(t.bytes+moveBytes)
	}
	return t
}

// minAmount is the least that is worth a move: a quarter of an average replica.
func (r *relief) minAmount(giver int) int64 { return r.mean / int64(4*len(r.held[giver])) }

// bestTrades returns the n most valuable trades within the budget.
func (r *relief) bestTrades(trades []trade, n int) []trade {
	trades = slices.DeleteFunc(trades, func(t trade) bool { return t.bytes > r.left.Bytes })
	slices.SortFunc(trades, func(a, b trade) int {
		return cmp.Or(cmp.Compare(b.value, a.value), cmp.Compare(r.level[a.shifts[0].to], r.level[b.shifts[0].to]))
	})
	return trades[:min(n, len(trades))]
}

// step makes one trade, and reports whether it found one.
func (r *relief) step(giver int, copies bool) bool {
	for _, offer := range r.offers(giver, copies) {
		if r.accept(offer) {
			return true
		}
		for _, swap := range r.swaps(offer.shifts[0]) {
			if r.accept(swap) {
				return true
			}
		}
	}
	return false
}

// offers includes shifts that are too large by themselves, because a swap can make up for that.
func (r *relief) offers(giver int, copies bool) (trades []trade) {
	receivers := r.ascending()
	receivers = receivers[:slices.Index(receivers, giver)]
	for _, p := range r.held[giver] {
		if p.locked || r.weight(p, giver) <= r.minAmount(giver) {
			continue
		}
		enough := len(trades) + maxReceivers
		for _, to := range receivers {
			if s := (shift{p, giver, to}); len(trades) < enough && r.guard.allows(s, copies) {
				trades = append(trades, r.newTrade(s))
			}
		}
	}
	return r.bestTrades(trades, maxOffers)
}

// swaps pairs a shift with the handovers in return, or with the replicas that have the same role.
func (r *relief) swaps(first shift) (trades []trade) {
	leads := first.partition.replicas[0] == first.from
	for _, p := range r.held[first.to] {
		if back := (shift{p, first.to, first.from}); (p.replicas[0] == first.to) == leads && r.guard.allows(back, !first.isHandover()) {
			trades = append(trades, r.newTrade(first, back))
		}
	}
	return r.bestTrades(trades, maxReturns)
}

// accept carries out a trade if it helps and the guard admits it.
func (r *relief) accept(t trade) bool {
	if t.value <= 0 || !r.guard.try(t.shifts) {
		return false
	}
	r.level[t.shifts[0].from] -= t.amount
	r.level[t.shifts[0].to] += t.amount
	if t.bytes > 0 {
		r.left.Bytes -= t.bytes
		r.left.Copies -= len(t.shifts)
	}
	for _, s := range t.shifts {
		r.moves = append(r.moves, r.move(s.partition))
	}
	return true
}

// canRelieve reports whether moves can lower a broker's level by a percentage, or to the target. It changes the model.
func (g *gauge) canRelieve(broker int, percent, bytesPerSecond int64) bool {
	enough := max(g.level[broker]/100*(100-percent), g.limit(targetPercent))
	r := relief{gauge: g, guard: newGuard(g.model, bytesPerSecond), left: Limits{Copies: maxReliefMoves, Bytes: math.MaxInt64}}
	if !g.volume {
		r.run([]int{broker}, false)
	}
	r.run([]int{broker}, true)
	return r.full() || g.level[broker] <= enough
}
