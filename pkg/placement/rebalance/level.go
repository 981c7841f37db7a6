package rebalance

import "slices"

// choice is a unit of load that any of several brokers can own: the leadership of a partition, or a replica that needs a
// new broker.
type choice struct {
	partition *partition
	owner     int
	options   []int
}

// level changes owners until the totals in load are as even as the options allow, or until it has made limit changes.
// When the busiest broker cannot hand a unit directly to an idle one, a chain of brokers passes one along.
func level(load tally, choices []choice, limit int) {
	owned := make([][]*choice, len(load.total))
	for i := range choices {
		c := &choices[i]
		owned[c.owner] = append(owned[c.owner], c)
	}
	settled := make([]bool, len(owned))
	for {
		busiest := -1
		for b := range owned {
			if !settled[b] && (busiest < 0 || load.gap(b, busiest) > 0) {
				busiest = b
			}
		}
		if busiest < 0 {
			return
		}
		chain := chainFrom(busiest, load, owned)
		if load.gap(busiest, chain[0]) < 2 {
			settled[busiest] = true
			continue
		}
		if limit -= len(chain) - 1; limit < 0 {
			return
		}
		for i := range len(chain) - 1 {
			handOver(load, owned, chain[i+1], chain[i])
		}
	}
}

// chainFrom returns the shortest chain from start to the least loaded broker that it can reach, last broker first.
func chainFrom(start int, load tally, owned [][]*choice) []int {
	previous := slices.Repeat([]int{-1}, len(owned))
	previous[start] = start
	lowest, end := slices.Min(load.total), start
	for queue := []int{start}; len(queue) > 0 && load.total[end] > lowest; queue = queue[1:] {
		for _, c := range owned[queue[0]] {
			for _, b := range c.options {
				if previous[b] >= 0 {
					continue
				}
				previous[b], queue = queue[0], append(queue, b)
				if load.gap(end, b) > 0 {
					end = b
				}
			}
		}
	}
	chain := []int{end}
	for ; end != start; end = previous[end] {
		chain = append(chain, previous[end])
	}
	return chain
}

// handOver transfers the unit that best evens out its topic, and of those the smallest.
func handOver(load tally, owned [][]*choice, from, to int) {
	best, bestGap := -1, 0
	for i, c := range owned[from] {
		if !slices.Contains(c.options, to) {
			continue
		}
		gap := load.topicGap(from, to, c.partition.topic)
		if best < 0 || gap > bestGap || gap == bestGap && c.partition.bytes < owned[from][best].partition.bytes {
			best, bestGap = i, gap
		}
	}
	c := owned[from][best]
	c.owner = to
	owned[from], owned[to] = slices.Delete(owned[from], best, best+1), append(owned[to], c)
	load.transfer(from, to, c.partition.topic)
}
