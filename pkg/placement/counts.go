package placement

// counts is a Load indexed like a Placer's brokers, with the Placer's own changes.
type counts struct {
	brokers                     []Broker
	base                        Load
	replicas, leaders, succeeds []int
	// successors has a row per leader. Rows are filled on first use, so a small topic costs O(brokers).
	successors [][]int
}

func newCounts(brokers []Broker, base Load) counts {
	n := len(brokers)
	c := counts{brokers, base, make([]int, n), make([]int, n), make([]int, n), make([][]int, n)}
	for i, b := range brokers {
		c.replicas[i], c.leaders[i], c.succeeds[i] = base[b.ID].Replicas, base[b.ID].Leaders, base[b.ID].Succeeds
	}
	return c
}

func (c *counts) successorsOf(leader int) []int {
	if c.successors[leader] == nil {
		base := c.base[c.brokers[leader].ID].Successors
		c.successors[leader] = make([]int, len(c.brokers))
		for i, b := range c.brokers {
			c.successors[leader][i] = base[b.ID]
		}
	}
	return c.successors[leader]
}

func (c *counts) add(replicas []int, sign int) {
	for _, b := range replicas {
		if b != unlisted {
			c.replicas[b] += sign
		}
	}
	if len(replicas) == 0 || replicas[0] == unlisted {
		return
	}
	c.leaders[replicas[0]] += sign
	if len(replicas) > 1 && replicas[1] != unlisted {
		c.successorsOf(replicas[0])[replicas[1]] += sign
		c.succeeds[replicas[1]] += sign
	}
}

// measure is the count that the choice of followers evens out.
type measure func(c *counts, broker int) int

func replicaCount(c *counts, b int) int { return c.replicas[b] }

// followerCount suits new partitions: a broker that is a leader short will receive that replica anyway.
func followerCount(c *counts, b int) int { return c.replicas[b] - c.leaders[b] }
