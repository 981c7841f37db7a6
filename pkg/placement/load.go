package placement

import (
	"maps"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Load counts what is assigned to each broker. It has no zero entries.
type Load map[ident.NodeID]BrokerLoad

// BrokerLoad is the load of one broker.
type BrokerLoad struct {
	Replicas int
	// Leaders counts the partitions whose first replica is the broker, and Successors counts them by second replica.
	Leaders    int
	Successors map[ident.NodeID]int
	// Succeeds counts the partitions whose second replica is the broker.
	Succeeds int
}

// Add counts a partition if sign is 1, and subtracts it if sign is -1.
func (l Load) Add(replicas []ident.NodeID, sign int) {
	for i, id := range replicas {
		b := l[id]
		b.Replicas += sign
		switch i {
		case 0:
			b.Leaders += sign
			if len(replicas) > 1 {
				b.addSuccessor(replicas[1], sign)
			}
		case 1:
			b.Succeeds += sign
		}
		l.set(id, b)
	}
}

// Plus returns the sum of 2 loads. It shares memory with l, so neither may be modified afterwards.
func (l Load) Plus(more Load) Load {
	sum := maps.Clone(l)
	for id, added := range more {
		b := sum[id]
		b.Replicas += added.Replicas
		b.Leaders += added.Leaders
		b.Succeeds += added.Succeeds
		if len(added.Successors) > 0 {
			b.Successors = maps.Clone(b.Successors)
		}
		for successor, n := range added.Successors {
			b.addSuccessor(successor, n)
		}
		sum.set(id, b)
	}
	return sum
}

func (l Load) set(id ident.NodeID, b BrokerLoad) {
	if len(b.Successors) == 0 {
		b.Successors = nil
	}
	if l[id] = b; b.Replicas == 0 && b.Leaders == 0 && b.Succeeds == 0 && b.Successors == nil {
		delete(l, id)
	}
}

func (b *BrokerLoad) addSuccessor(id ident.NodeID, n int) {
	if b.Successors == nil {
		b.Successors = map[ident.NodeID]int{}
	}
	if b.Successors[id] += n; b.Successors[id] == 0 {
		delete(b.Successors, id)
	}
}
