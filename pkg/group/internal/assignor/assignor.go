// Package assignor computes the target assignment of a consumer group (KIP-848). The assignors are deterministic.
package assignor

import (
	"iter"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Topic is an existing topic that at least one member subscribes to.
type Topic struct {
	ID         ident.UUID
	Partitions int32
}

// Member is one member of the group.
type Member struct {
	ID string
	// InstanceID is empty for a dynamic member.
	InstanceID string
	// Topics are indexes into the list of topics, in ascending order. Members with the same topics should share the
	// slice.
	Topics []int
	// Current is the member's previous target assignment.
	Current []ident.TopicPartition
}

// Func assigns every partition to one subscriber of its topic. topics are sorted by id. It returns a sorted list for
// each member.
type Func func(topics []Topic, members []Member) [][]ident.TopicPartition

// Default is the assignor of a group in which no member names one.
const Default = "uniform"

// Names lists the assignors for error messages.
const Names = "uniform, range"

// ByName returns an assignor, or nil.
func ByName(name string) Func {
	switch name {
	case Default:
		return Uniform
	case "range":
		return Range
	}
	return nil
}

// subscribers finds the members that subscribe to a topic. Members that share their slice of topics form a class, so
// its size does not grow with the product of members and topics.
type subscribers struct {
	classes [][]int // the members of each class
	byTopic [][]int // the classes of each topic
	counts  []int   // the number of members, by topic
	order   func(a, b int) int

	// list holds the members of the classes in listed.
	list, listed []int
}

func newSubscribers(topics []Topic, members []Member, order func(a, b int) int) *subscribers {
	type identity struct {
		first  *int
		length int
	}
	s := &subscribers{byTopic: make([][]int, len(topics)), counts: make([]int, len(topics)), order: order}
	classes := map[identity]int{}
	for m, member := range members {
		if len(member.Topics) == 0 {
			continue
		}
		key := identity{&member.Topics[0], len(member.Topics)}
		if _, known := classes[key]; !known {
			classes[key], s.classes = len(s.classes), append(s.classes, nil)
		}
		s.classes[classes[key]] = append(s.classes[classes[key]], m)
	}
	for class, list := range s.classes {
		for _, t := range members[list[0]].Topics {
			s.byTopic[t] = append(s.byTopic[t], class)
			s.counts[t] += len(list)
		}
	}
	return s
}

// ofAny returns the indexes of the members that subscribe to at least one of the topics, in order.
func (s *subscribers) ofAny(topics iter.Seq[int]) (members []int) {
	found := make([]bool, len(s.classes))
	for t := range topics {
		for _, class := range s.byTopic[t] {
			found[class] = true
		}
	}
	for class, list := range s.classes {
		if found[class] {
			members = append(members, list...)
		}
	}
	slices.SortFunc(members, s.order)
	return members
}

// of returns the indexes of a topic's subscribers in order. They are valid until the next call.
func (s *subscribers) of(topic int) []int {
	if !slices.Equal(s.listed, s.byTopic[topic]) {
		s.list, s.listed = s.list[:0], s.byTopic[topic]
		for _, class := range s.listed {
			s.list = append(s.list, s.classes[class]...)
		}
		slices.SortFunc(s.list, s.order)
	}
	return s.list
}
