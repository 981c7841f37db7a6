package rebalance

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

var noLimits = Limits{Copies: 8, Bytes: math.MaxInt64}

// world is a cluster whose traffic is measured with 10% of noise, and relieved after every interval.
type world struct {
	*testing.T
	Cluster
	random *rand.Rand
	// writes has the true rate of each partition. Consumers read everything twice.
	writes []float64
	moves  int
	copied int64
}

// newWorld has 30 partitions per broker with equal traffic, and 3 racks if the brokers allow it.
func newWorld(t *testing.T, brokers int, seed uint64) *world {
	w := &world{T: t, random: rand.New(rand.NewPCG(seed, uint64(brokers)))}
	w.Brokers, w.Partitions = rackless(brokers), striped(brokers, 1, 30*brokers, 3)
	for i, p := range w.Partitions {
		if round := i / brokers; brokers%3 == 0 {
			w.Brokers[i%brokers].Rack = fmt.Sprint(i % 3)
			p.Replicas[1], p.Replicas[2] = ident.NodeID((i+1+3*round)%brokers), ident.NodeID((i+2+3*(round+round/(brokers/3)))%brokers)
		}
		w.writes = append(w.writes, mib)
	}
	w.settle()
	return w
}

// skew draws log-normal rates, and adds a hot topic whose leaders are on a sixth of the brokers.
func (w *world) skew() {
	n := len(w.Brokers)
	hot := w.random.Perm(n)[:n/6]
	for i, p := range w.Partitions {
		w.writes[i] = mib * math.Exp(min(w.random.NormFloat64(), 2.5))
		if i < 6*n && slices.Contains(hot, int(p.Replicas[0])) {
			w.writes[i] = 15 * mib
		}
	}
}

// settle sizes the partitions for a retention of 1 to 4 hours, and measures a window without moving anything.
func (w *world) settle() {
	for i, rate := range w.writes {
		w.Partitions[i].Bytes = int64(rate) * 3600 * (1 + w.random.Int64N(4))
	}
	for range Samples {
		w.measure()
	}
}

func (w *world) measure() {
	for i, rate := range w.writes {
		write := int64(rate * (0.9 + 0.2*w.random.Float64()))
		samples := [Samples]Rates{{Write: write, Read: 2 * write}}
		for age := range Samples - 1 {
			samples[age+1] = cmp.Or(w.Partitions[i].Traffic, noTraffic).Sample(age)
		}
		w.Partitions[i].Traffic = NewTraffic(samples)
	}
}

// run returns the number of moves in some intervals.
func (w *world) run(intervals int) int {
	before := w.moves
	for range intervals {
		w.measure()
		for started := false; ; started = true {
			moves, bytes := Relieve(w.Cluster, Limits{Copies: max(8, len(w.Brokers)/2), Bytes: math.MaxInt64}, Started{started, started})
			if len(moves) == 0 {
				break
			}
			for _, move := range moves {
				p := w.Partitions[move.Index]
				checkMove(w, w.Cluster, p, move)
				if w.crowding(move.Replicas) > w.crowding(p.Replicas) {
					w.Fatalf("%v spreads %v over fewer racks", move, p.Replicas)
				}
			}
			w.Cluster = w.after(moves)
			w.moves += len(moves)
			w.copied += bytes
		}
	}
	return w.moves - before
}

// trueLoads does not use the planner's model. A leader receives each byte once, and sends it 4 times.
func (w *world) trueLoads(c Cluster) []int64 {
	return c.load(func(p Partition, position int) int64 { return int64(w.writes[p.Index]) * int64(5-4*min(position, 1)) })
}

// peak compares the busiest broker with the mean, which no placement can beat.
func (w *world) peak() float64 {
	loads, sum := w.trueLoads(w.Cluster), int64(0)
	for _, load := range loads {
		sum += load
	}
	return float64(slices.Max(loads)) * float64(len(loads)) / float64(sum)
}

// greedyBytes is the least that reassignments of c must copy to bring all brokers down to a level, apart from handovers.
// Each broker sheds fractions of its replicas, the best per byte first, without regard to racks, counts or receivers.
func (w *world) greedyBytes(c Cluster, level int64) (bytes float64) {
	for b, load := range w.trueLoads(c) {
		loadByCost := map[float64]float64{}
		for _, p := range c.Partitions {
			if position := slices.Index(p.Replicas, ident.NodeID(b)); position >= 0 {
				shed := w.writes[p.Index] * float64(5-4*min(position, 1))
				loadByCost[float64(p.Bytes)/shed] += shed
			}
		}
		excess := float64(max(load-level, 0))
		for _, cost := range slices.Sorted(maps.Keys(loadByCost)) {
			shed := min(excess, loadByCost[cost])
			bytes += shed * cost
			excess -= shed
		}
	}
	return bytes
}

func (w *world) expectRelief(name string) {
	start, before := w.Cluster, w.peak()
	w.copied = 0
	moves := w.run(Samples + 1)
	ratio := float64(w.copied) / max(w.greedyBytes(start, slices.Max(w.trueLoads(w.Cluster))), 1)
	w.Logf("%s: busiest %.2f -> %.3f of the mean, %d moves, %.2f of the greedy bytes", name, before, w.peak(), moves, ratio)
	if w.peak() > 1.1 || ratio > 2 {
		w.Errorf("%s: want at most 1.1 of the mean and 2 of the greedy bytes", name)
	}
	if imbalance := Imbalance(w.Cluster); imbalance != "" || newModel(w.Cluster).clusterScope().exceeds(1) {
		w.Errorf("%s: failover or the counts have become uneven: %s", name, imbalance)
	}
	if moves := w.run(2 * Samples); moves > 0 {
		w.Errorf("%s: %d more moves under a steady load", name, moves)
	}
}

func TestSimulatedTraffic(t *testing.T) {
	for _, size := range []struct{ brokers, seeds int }{{6, 15}, {12, 3}, {30, 2}, {100, 1}} {
		for seed := range uint64(size.seeds) {
			t.Run(fmt.Sprintf("%d brokers, seed %d", size.brokers, seed), func(t *testing.T) {
				w := newWorld(t, size.brokers, seed)
				even := slices.Clone(w.writes)
				for range 3 {
					w.skew()
					w.run(2)
					copy(w.writes, even)
					w.run(3)
				}
				if w.moves > 0 || FindOverload(w.Cluster, 0, nil) != nil {
					t.Errorf("bursts caused an overload or %d moves", w.moves)
				}
				w.skew()
				w.settle()
				w.expectRelief("skewed")
				w.skew()
				w.expectRelief("shifted")

				// Handovers cannot help if the busy partitions have all their replicas on the same half of the brokers.
				w = newWorld(t, size.brokers, seed)
				for i, p := range w.Partitions {
					if int(slices.Max(p.Replicas)) < size.brokers/2 {
						w.writes[i] *= 8
					}
				}
				w.settle()
				w.expectRelief("confined")
			})
		}
	}
}

func BenchmarkRelieve(b *testing.B) {
	w := &world{random: rand.New(rand.NewPCG(1, 1)), writes: make([]float64, 100_000)}
	w.Brokers, w.Partitions = rackless(100), striped(100, 1, len(w.writes), 3)
	w.skew()
	for i := 0; i < len(w.writes); i += 100 {
		w.writes[i] *= 3
	}
	w.settle()
	for b.Loop() {
		if moves, _ := Relieve(w.Cluster, noLimits, Started{}); len(moves) == 0 || FindOverload(w.Cluster, 0, nil) == nil {
			b.Fatal("no overload")
		}
	}
}
