package rebalance

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
)

// model is a Cluster with brokers, racks and topics numbered densely, and with the load of every broker. Throughout the
// package, an int that stands for a broker is an index into ids.
type model struct {
	// ids has the eligible brokers in order, followed by the other brokers that hold replicas.
	ids      []ident.NodeID
	eligible int
	rack     []int    // by broker
	rackName []string // by broker
	members  [][]int  // the eligible brokers of each rack

	partitions []partition
	// held lists the partitions that each broker had at the start, in the order of partitions.
	held [][]*partition

	replicas, leaders tally
	bytes             []int64
	// usableBytes is the limit of hasRoom.
	usableBytes int64
	// scopes has the cluster's scope first. See predictFailover.
	scopes []*scope
}

type partition struct {
	number   int // in model.partitions
	name     string
	index    int32
	topic    int
	replicas []int
	input    []ident.NodeID // the assignment at the start
	bytes    int64
	copied   int64 // the part of bytes that a move copies
	traffic  *Traffic
	scopes   []member // the cluster's, and the topic's if it has one
	// locked is set if the partition is Fixed or already has a move.
	locked bool
	// kept has replicas that must stay, and keepsLeader is set if the first must stay the first. See settle.
	kept        []int
	keepsLeader bool
}

// shift moves one replica of a partition to another broker.
type shift struct {
	partition *partition
	from, to  int
}

// newModel takes time proportional to the number of replicas.
func newModel(c Cluster) *model {
	m := &model{partitions: make([]partition, len(c.Partitions)), usableBytes: cmp.Or(c.VolumeBytes, math.MaxInt64) / 100 * usablePercent}
	brokers, racks, topics := map[ident.NodeID]int{}, map[string]int{}, map[string]int{}
	broker := func(id ident.NodeID, rack string) int {
		b := number(brokers, id)
		if b == len(m.ids) {
			m.ids, m.rack = append(m.ids, id), append(m.rack, number(racks, rack))
			m.rackName = append(m.rackName, rack)
		}
		return b
	}
	for _, b := range slices.SortedFunc(slices.Values(c.Brokers), func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) }) {
		broker(b.ID, b.Rack)
	}
	m.eligible = len(m.ids)
	for i, p := range c.Partitions {
		replicas := make([]int, len(p.Replicas))
		for j, id := range p.Replicas {
			replicas[j] = broker(id, c.Racks[id])
		}
		m.partitions[i] = partition{
			number: i, name: p.Topic, index: p.Index, topic: number(topics, p.Topic),
			replicas: replicas, input: p.Replicas, locked: p.Fixed || len(replicas) == 0,
			bytes: max(p.Bytes, 0), copied: max(p.Bytes-max(p.SkippedBytes, 0), 0), traffic: cmp.Or(p.Traffic, noTraffic),
		}
	}
	m.members = make([][]int, len(racks))
	for b := range m.eligible {
		m.members[m.rack[b]] = append(m.members[m.rack[b]], b)
	}
	m.countLoad()
	return m
}

// newSortedModel orders the partitions by size and then by name, which makes plans independent of the input's order.
func newSortedModel(c Cluster) *model {
	c.Partitions = slices.Clone(c.Partitions)
	slices.SortFunc(c.Partitions, func(a, b Partition) int {
		if a.Bytes != b.Bytes {
			return cmp.Compare(a.Bytes, b.Bytes)
		}
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	})
	return newModel(c)
}

// number returns the number of key, and assigns the next free one to a new key.
func number[K comparable](numbers map[K]int, key K) int {
	n, found := numbers[key]
	if !found {
		n = len(numbers)
		numbers[key] = n
	}
	return n
}

func (m *model) countLoad() {
	n := len(m.ids)
	m.held, m.bytes, m.replicas, m.leaders = make([][]*partition, n), make([]int64, n), newTally(n), newTally(n)
	for i := range m.partitions {
		p := &m.partitions[i]
		m.count(p, 1)
		for _, b := range p.replicas {
			m.held[b] = append(m.held[b], p)
		}
	}
}

// count adds a partition to the load and to its scopes if sign is 1, and subtracts it if sign is -1.
func (m *model) count(p *partition, sign int) {
	for position, b := range p.replicas {
		m.bytes[b] += int64(sign) * p.bytes
		m.replicas.add(b, p.topic, sign)
		if position == 0 {
			m.leaders.add(b, p.topic, sign)
		}
	}
	for _, member := range p.scopes {
		if member.share(p.replicas, sign); member.heir >= 0 {
			f := &member.failures[p.replicas[0]]
			f.add(member.heir, sign)
			f.chooseFloor()
		}
	}
}

// apply carries out a shift. If it removes the preferred leader, the eligible replica with the fewest leaders takes
// over; the new replica wins a tie.
func (m *model) apply(s shift) {
	p := s.partition
	m.edit(p, func() {
		position := slices.Index(p.replicas, s.from)
		p.replicas[position], p.locked = s.to, true
		if position > 0 {
			return
		}
		leader := s.to
		for _, b := range p.replicas {
			if b < m.eligible && m.leaders.total[b] < m.leaders.total[leader] {
				leader = b
			}
		}
		p.prefer(leader)
	})
}

// prefer makes a replica the first and keeps the order of the others.
func (p *partition) prefer(leader int) {
	copy(p.replicas[1:], p.replicas[:slices.Index(p.replicas, leader)])
	p.replicas[0] = leader
}

// changes returns a move for each changed partition.
func (m *model) changes() (moves []Move) {
	for i := range m.partitions {
		if p := &m.partitions[i]; !slices.EqualFunc(p.replicas, p.input, func(b int, id ident.NodeID) bool { return m.ids[b] == id }) {
			moves = append(moves, m.move(p))
		}
	}
	return moves
}

func (m *model) onlyEligible(brokers []int) []int {
	return slices.DeleteFunc(slices.Clone(brokers), func(b int) bool { return b >= m.eligible })
}

func (m *model) move(p *partition) Move {
	replicas := make([]ident.NodeID, len(p.replicas))
	for i, b := range p.replicas {
		replicas[i] = m.ids[b]
	}
	return Move{Topic: p.name, Index: p.index, Replicas: replicas}
}
