package assignor

import (
	"cmp"
	"maps"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Uniform balances the number of partitions per member while moving as few as possible. In the result, no partition
// could go to a subscriber that has 2 fewer than its owner. With equal subscriptions, the counts therefore differ by at
// most 1.
func Uniform(topics []Topic, members []Member) [][]ident.TopicPartition {
	u := &uniform{
		topics:      topics,
		subscribers: newSubscribers(topics, members, cmp.Compare[int]),
		members:     make([]holder, len(members)),
	}
	for m := range members {
		u.members[m] = holder{topics: members[m].Topics, owned: map[int][]int32{}}
	}
	u.assignRest(u.keepCurrent(members))
	for u.balance() {
	}
	assigned := make([][]ident.TopicPartition, len(members))
	for m, h := range u.members {
		for t, indexes := range h.owned {
			for _, index := range indexes {
				assigned[m] = append(assigned[m], ident.TopicPartition{Topic: topics[t].ID, Index: index})
			}
		}
		slices.SortFunc(assigned[m], ident.TopicPartition.Compare)
	}
	return assigned
}

type uniform struct {
	topics      []Topic
	subscribers *subscribers
	members     []holder
}

type holder struct {
	topics []int
	owned  map[int][]int32 // by topic
	load   int
}

func (h *holder) add(topic int, index int32) {
	h.owned[topic] = append(h.owned[topic], index)
	h.load++
}

// take removes the partition of a topic that was added last.
func (h *holder) take(topic int) int32 {
	list := h.owned[topic]
	h.owned[topic] = list[:len(list)-1]
	if len(list) == 1 {
		delete(h.owned, topic)
	}
	h.load--
	return list[len(list)-1]
}

func (h *holder) subscribes(topic int) bool {
	_, found := slices.BinarySearch(h.topics, topic)
	return found
}

// keepCurrent restores the previous assignments that are still valid, and reports which partitions they cover.
func (u *uniform) keepCurrent(members []Member) (taken [][]bool) {
	taken = make([][]bool, len(u.topics))
	for t, topic := range u.topics {
		taken[t] = make([]bool, topic.Partitions)
	}
	for m := range members {
		for _, p := range members[m].Current {
			t, exists := slices.BinarySearchFunc(u.topics, p.Topic, func(t Topic, id ident.UUID) int {
				return t.ID.Compare(id)
			})
			exists = exists && p.Index >= 0 && p.Index < u.topics[t].Partitions
			if exists && !taken[t][p.Index] && u.members[m].subscribes(t) {
				taken[t][p.Index] = true
				u.members[m].add(t, p.Index)
			}
		}
	}
	return taken
}

// assignRest gives each remaining partition to the least loaded subscriber. Topics with the fewest subscribers go
// first.
func (u *uniform) assignRest(taken [][]bool) {
	order := make([]int, len(u.topics))
	for t := range order {
		order[t] = t
	}
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Compare(u.subscribers.counts[a], u.subscribers.counts[b])
	})
	for _, t := range order {
		for index, done := range taken[t] {
			if !done && u.subscribers.counts[t] > 0 {
				u.members[u.leastLoaded(u.subscribers.of(t))].add(t, int32(index))
			}
		}
	}
}

func (u *uniform) leastLoaded(among []int) int {
	return slices.MinFunc(among, func(a, b int) int { return cmp.Compare(u.members[a].load, u.members[b].load) })
}

// balance moves partitions away from the most loaded members until none of them can release one. It reports whether
// anything moved. Every move lowers the sum of the squared loads, so repeating it terminates.
func (u *uniform) balance() (moved bool) {
	var everyone []int
	for m := range u.members {
		if len(u.members[m].topics) > 0 {
			everyone = append(everyone, m)
		}
	}
	for donors := slices.Clone(everyone); len(donors) > 0; {
		d := slices.MaxFunc(donors, func(a, b int) int { return cmp.Compare(u.members[a].load, u.members[b].load) })
		donor, receiver := &u.members[d], &u.members[u.leastLoaded(everyone)]
		if donor.load-receiver.load < 2 {
			break
		}
		if topic := topicToMove(donor, receiver); topic >= 0 {
			receiver.add(topic, donor.take(topic))
		} else if !u.relieve(donor) {
			donors = slices.DeleteFunc(donors, func(m int) bool { return m == d })
			continue
		}
		moved = true
	}
	return moved
}

// relieve moves partitions from a donor to the least loaded subscribers of its topics, and reports whether it moved
// any. Finding those can visit every subscription, so one search serves up to an eighth of the donor's partitions.
func (u *uniform) relieve(donor *holder) bool {
	receivers, before := u.subscribers.ofAny(maps.Keys(donor.owned)), donor.load
	for before-donor.load <= before/8 {
		r := u.leastLoaded(receivers) // they include the donor
		receiver := &u.members[r]
		if donor.load-receiver.load < 2 {
			break
		}
		if topic := topicToMove(donor, receiver); topic >= 0 {
			receiver.add(topic, donor.take(topic))
		} else {
			receivers = slices.DeleteFunc(receivers, func(m int) bool { return m == r })
		}
	}
	return donor.load < before
}

// topicToMove returns the topic in which the donor is furthest ahead of the receiver, which spreads each topic over the
// members, or -1 if the receiver subscribes to none of the donor's topics.
func topicToMove(donor, receiver *holder) int {
	best, bestLead := -1, 0
	for t, owned := range donor.owned {
		lead := len(owned) - len(receiver.owned[t])
		if (best < 0 || lead > bestLead || lead == bestLead && t < best) && receiver.subscribes(t) {
			best, bestLead = t, lead
		}
	}
	return best
}
