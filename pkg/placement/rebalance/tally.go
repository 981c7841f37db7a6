package rebalance

import (
	"maps"
	"slices"
)

// tally counts replicas or preferred leaders per broker, in total and by topic.
type tally struct {
	total   []int
	byTopic []map[int]int
}

func newTally(brokers int) tally {
	t := tally{make([]int, brokers), make([]map[int]int, brokers)}
	for b := range t.byTopic {
		t.byTopic[b] = map[int]int{}
	}
	return t
}

func (t tally) clone() tally {
	c := tally{slices.Clone(t.total), slices.Clone(t.byTopic)}
	for b := range c.byTopic {
		c.byTopic[b] = maps.Clone(c.byTopic[b])
	}
	return c
}

func (t tally) add(broker, topic, n int) {
	t.total[broker] += n
	t.byTopic[broker][topic] += n
}

func (t tally) transfer(from, to, topic int) {
	t.add(from, topic, -1)
	t.add(to, topic, 1)
}

// gap returns how many more one broker has than the other.
func (t tally) gap(from, to int) int { return t.total[from] - t.total[to] }

func (t tally) topicGap(from, to, topic int) int {
	return t.byTopic[from][topic] - t.byTopic[to][topic]
}
