package failover

import (
	"maps"
	"slices"
)

// maxCompared bounds the seats that one handover compares, which keeps its cost independent of the partition count.
const maxCompared = 64

// graph lists, by leader, the seats that it can hand to each other broker.
type graph map[int][]edge

type edge struct {
	to int
	// seats may include some that have another leader by now.
	seats []seat
}

// level moves seats along chains of brokers until no chain leads to a broker with at least 2 fewer than its first.
// counts is one of the counts that moving a seat updates. Each chain lowers the sum of their squares, so it terminates.
func level(counts []int, seats []seat) {
	if len(seats) == 0 || slices.Max(counts)-slices.Min(counts) < 2 {
		return
	}
	g := graph{}
	for _, s := range seats {
		g.add(s)
	}
	for moved := true; moved; {
		moved = false
		for _, start := range slices.Sorted(maps.Keys(g)) {
			chain := g.chainFrom(start, counts)
			for i := 1; i < len(chain); i++ {
				g.handOver(chain[i], chain[i-1])
				moved = true
			}
		}
	}
}

func (g graph) add(s seat) {
	for _, to := range s.Candidates {
		if to != s.Leader {
			e := g.edge(s.Leader, to)
			e.seats = append(e.seats, s)
		}
	}
}

func (g graph) edge(from, to int) *edge {
	i := slices.IndexFunc(g[from], func(e edge) bool { return e.to == to })
	if i < 0 {
		i, g[from] = len(g[from]), append(g[from], edge{to: to})
	}
	return &g[from][i]
}

// chainFrom returns a shortest chain from start to a broker with at least 2 fewer, last broker first, or nil.
func (g graph) chainFrom(start int, counts []int) []int {
	if counts[start]-slices.Min(counts) < 2 {
		return nil
	}
	previous := slices.Repeat([]int{-1}, len(counts))
	previous[start] = start
	end := start
	for queue := []int{start}; len(queue) > 0 && counts[start]-counts[end] < 2; queue = queue[1:] {
		from := queue[0]
		edges := g[from]
		for i := range edges {
			e := &edges[i]
			for len(e.seats) > 0 && e.seats[len(e.seats)-1].Leader != from {
				e.seats = e.seats[:len(e.seats)-1]
			}
			if len(e.seats) > 0 && previous[e.to] < 0 {
				previous[e.to], queue = from, append(queue, e.to)
				if counts[e.to] < counts[end] {
					end = e.to
				}
			}
		}
	}
	if counts[start]-counts[end] < 2 {
		return nil
	}
	chain := []int{end}
	for ; end != start; end = previous[end] {
		chain = append(chain, previous[end])
	}
	return chain
}

// handOver moves the seat that is best for its topic, among a sample. chainFrom has left a valid seat last.
func (g graph) handOver(from, to int) {
	seats := g.edge(from, to).seats
	best, last := len(seats)-1, len(seats)-1
	gap := func(i int) int { return seats[i].inTopic[from] - seats[i].inTopic[to] }
	for i := 0; i < last; i += 1 + last/maxCompared {
		if seats[i].Leader == from && gap(i) > gap(best) {
			best = i
		}
	}
	seats[best], seats[last] = seats[last], seats[best]
	seats[last].move(to)
	g.add(seats[last])
}
