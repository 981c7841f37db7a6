package assignor

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/ident"
)

// drawGroup returns topics and members. The members' previous assignments are arbitrary, and can be invalid.
func drawGroup(t *rapid.T, sameSubscriptions bool) (topics []Topic, members []Member) {
	for i := range rapid.IntRange(1, 5).Draw(t, "topics") {
		topics = append(topics, Topic{ID: ident.UUID{byte(i)}, Partitions: rapid.Int32Range(1, 12).Draw(t, "partitions")})
	}
	partition := rapid.Custom(func(t *rapid.T) ident.TopicPartition {
		return ident.TopicPartition{Topic: ident.UUID{rapid.ByteMax(5).Draw(t, "topic")}, Index: rapid.Int32Range(0, 12).Draw(t, "index")}
	})
	for i := range rapid.IntRange(1, 8).Draw(t, "members") {
		m := Member{ID: fmt.Sprint(i), Current: rapid.SliceOf(partition).Draw(t, "current")}
		for topic := range topics {
			if sameSubscriptions || rapid.Bool().Draw(t, "subscribes") {
				m.Topics = append(m.Topics, topic)
			}
		}
		members = append(members, m)
	}
	return topics, members
}

func TestEveryPartitionGoesToOneSubscriber(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topics, members := drawGroup(t, false)
		assign := ByName(rapid.SampledFrom([]string{"uniform", "range"}).Draw(t, "assignor"))
		result, owners := assign(topics, members), map[ident.TopicPartition]int{}
		for m, list := range result {
			for _, p := range list {
				if owners[p]++; !slices.Contains(members[m].Topics, int(p.Topic[0])) || p.Index >= topics[p.Topic[0]].Partitions {
					t.Fatalf("member %d has %v", m, p)
				}
			}
			if !slices.IsSortedFunc(list, ident.TopicPartition.Compare) {
				t.Fatalf("not sorted: %v", list)
			}
		}
		for i, list := range subscribersByTopic(topics, members) {
			for index := range topics[i].Partitions {
				if p := (ident.TopicPartition{Topic: topics[i].ID, Index: index}); owners[p] != min(len(list), 1) {
					t.Fatalf("%v has %d owners", p, owners[p])
				}
			}
		}
		if again := assign(topics, members); !slices.EqualFunc(result, again, slices.Equal) {
			t.Fatalf("not deterministic: %v, then %v", result, again)
		}
	})
}

func subscribersByTopic(topics []Topic, members []Member) [][]int {
	all := make([][]int, len(topics))
	for m, member := range members {
		for _, t := range member.Topics {
			all[t] = append(all[t], m)
		}
	}
	return all
}

func TestSharingSlicesOfTopicsDoesNotChangeTheResult(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topics, members := drawGroup(t, false)
		shared := slices.Clone(members)
		for m := range shared {
			first := slices.IndexFunc(members, func(other Member) bool { return slices.Equal(other.Topics, members[m].Topics) })
			shared[m].Topics = members[first].Topics
		}
		for _, assign := range []Func{Uniform, Range} {
			if got, want := assign(topics, shared), assign(topics, members); !slices.EqualFunc(got, want, slices.Equal) {
				t.Fatalf("got %v, want %v", got, want)
			}
		}
	})
}

func TestUniformIsBalancedAndStable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topics, members := drawGroup(t, false)
		result, subscribers := Uniform(topics, members), subscribersByTopic(topics, members)
		for m, list := range result {
			members[m].Current = list
			for _, p := range list {
				for _, other := range subscribers[p.Topic[0]] {
					if len(list)-len(result[other]) >= 2 {
						t.Fatalf("%v could move from member %d to %d: %v", p, m, other, result)
					}
				}
			}
		}
		if again := Uniform(topics, members); !slices.EqualFunc(result, again, slices.Equal) {
			t.Fatalf("moved partitions without a change: %v, then %v", result, again)
		}
	})
}

func TestUniformMovesPartitionsOnlyToANewMemberOrFromAFormerOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topics, members := drawGroup(t, true)
		for m, list := range Uniform(topics, members) {
			members[m].Current = list
		}
		expectWithin := func(small, large []ident.TopicPartition) {
			if slices.ContainsFunc(small, func(p ident.TopicPartition) bool { return !slices.Contains(large, p) }) {
				t.Fatalf("%v is not within %v", small, large)
			}
		}
		grown := Uniform(topics, append(slices.Clone(members), Member{ID: "new", Topics: members[0].Topics}))
		for m := range members {
			expectWithin(grown[m], members[m].Current)
		}
		for m, list := range Uniform(topics, members[1:]) {
			expectWithin(members[m+1].Current, list)
		}
	})
}

func TestOneSearchForReceiversServesManyPartitions(t *testing.T) {
	topics := []Topic{{ident.UUID{1}, 800}, {ident.UUID{2}, 1}}
	members := []Member{{Topics: []int{0}}, {Topics: []int{1}}, {Topics: []int{0}}, {Topics: []int{0, 1}}}
	u := &uniform{topics: topics, subscribers: newSubscribers(topics, members, cmp.Compare[int])}
	for _, m := range members {
		u.members = append(u.members, holder{topics: m.Topics, owned: map[int][]int32{}})
	}
	for index := range topics[0].Partitions {
		u.members[0].add(0, index)
	}
	u.relieve(&u.members[0])
	for m, want := range []int{699, 0, 51, 50} {
		if got := u.members[m].load; got != want {
			t.Errorf("member %d has %d partitions, want %d", m, got, want)
		}
	}
}

func TestRangeCoPartitionsAndPutsStaticMembersFirst(t *testing.T) {
	topics := []Topic{{ident.UUID{1}, 5}, {ident.UUID{2}, 5}}
	both := []int{0, 1}
	var got []string
	for _, list := range Range(topics, []Member{{ID: "a", Topics: both}, {ID: "b", InstanceID: "y", Topics: both}, {ID: "c", InstanceID: "x", Topics: both}}) {
		var indexes []int32
		for _, p := range list {
			indexes = append(indexes, p.Index)
		}
		got = append(got, fmt.Sprint(indexes))
	}
	if want := []string{"[4 4]", "[2 3 2 3]", "[0 1 0 1]"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// BenchmarkUniform spreads 20,000 partitions from one member over 1,000.
func BenchmarkUniform(b *testing.B) {
	topics, members := make([]Topic, 200), make([]Member, 1000)
	var all []int
	for i := range topics {
		topics[i], all = Topic{ident.UUID{byte(i)}, 100}, append(all, i)
	}
	for i := range members {
		members[i].Topics = all
	}
	members[0].Current = Uniform(topics, members[:1])[0]
	for b.Loop() {
		Uniform(topics, members)
	}
}
