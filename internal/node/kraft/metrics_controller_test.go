package kraft

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Counts that are carried on change by change are those of a whole count, also over a snapshot.
func TestClusterCountsAreThoseOfAWholeCount(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var counts clusterCounts
		known := metadata.Empty()
		topics, made := map[byte]int32{}, byte(0)
		nodes := func(what string, least int) []ident.NodeID {
			return rapid.SliceOfNDistinct(rapid.SampledFrom([]ident.NodeID{0, 1, 2, 3}), least, 4, rapid.ID[ident.NodeID]).Draw(t, what)
		}
		for step := range rapid.IntRange(1, 12).Draw(t, "steps") {
			delta := metadata.NewDelta(known)
			add := func(r metadata.Record) {
				metadata.Pinned.Stamp(r)
				if err := delta.Replay(r); err != nil {
					t.Fatal(err)
				}
			}
			for range rapid.IntRange(1, 5).Draw(t, "records") {
				id := rapid.ByteRange(1, made+1).Draw(t, "topic")
				switch {
				case id > made:
					made++ // ids are not used again
					topics[id] = rapid.Int32Range(1, 3).Draw(t, "partitions")
					add(&metadata.TopicRecord{Name: fmt.Sprint("t", id, "-", step), TopicID: ident.UUID{id}})
					for index := range topics[id] {
						replicas := nodes("replicas", 1)
						add(&metadata.PartitionRecord{TopicID: ident.UUID{id}, PartitionID: index, Replicas: replicas, ISR: replicas, Leader: replicas[0], Directories: make([]ident.UUID, len(replicas))})
					}
				case topics[id] == 0:
				case rapid.IntRange(0, 5).Draw(t, "deletes") == 0:
					delete(topics, id)
					add(&metadata.RemoveTopicRecord{TopicID: ident.UUID{id}})
				default:
					r := metadata.NewPartitionChange(2)
					r.TopicID, r.PartitionID = ident.UUID{id}, rapid.Int32Range(0, topics[id]-1).Draw(t, "index")
					r.ISR = nodes("isr", 1)
					r.Leader = rapid.SampledFrom([]ident.NodeID{ident.NoNode, r.ISR[0]}).Draw(t, "leader")
					if rapid.Bool().Draw(t, "moves") {
						r.Replicas = nodes("replicas", 2)
						r.AddingReplicas = r.Replicas[:rapid.IntRange(0, 1).Draw(t, "adding")]
						r.RemovingReplicas = []ident.NodeID{}
					}
					add(r)
				}
			}
			image := delta.Image(ident.Offset(step), 1)
			if rapid.Bool().Draw(t, "snapshot") {
				delta = metadata.Compare(known, image)
			}
			counts.follow(delta, known, image)
			known = image
			var whole clusterCounts
			for topic := range known.Topics() {
				for _, p := range topic.Partitions() {
					whole.add(p, 1)
				}
			}
			if got := [5]int{counts.partitions, counts.offline, counts.imbalanced, counts.underReplicated, counts.reassigning}; got !=
				[5]int{whole.partitions, whole.offline, whole.imbalanced, whole.underReplicated, whole.reassigning} {
				t.Fatalf("carried on: %v, counted: %+v", got, &whole)
			}
		}
	})
}
