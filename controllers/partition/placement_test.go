package partition

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/placement"
	"github.com/highwater-io/highwater/pkg/placement/placementtest"
)

// All Partitions plan from the same metadata, as they do when the cache lags behind their requests.
func TestChangedFactorSpreadsFailover(t *testing.T) {
	for _, layout := range []string{"...", "......", "abcabc"} {
		for _, factors := range [][2]int{{1, 2}, {1, 3}, {2, 3}, {3, 2}} {
			delta := metadata.NewDelta(metadata.Empty())
			add := func(record metadata.Record) {
				metadata.Pinned.Stamp(record)
				if err := delta.Replay(record); err != nil {
					t.Fatal(err)
				}
			}
			var brokers []placement.Broker
			for b := range len(layout) {
				brokers = append(brokers, placement.Broker{ID: ident.NodeID(b), Rack: placementtest.Rack(layout, b), Live: true})
				add(&metadata.RegisterBrokerRecord{BrokerID: brokers[b].ID, BrokerEpoch: 1, Rack: &brokers[b].Rack})
			}
			add(&metadata.TopicRecord{Name: "t", TopicID: topicID})
			initial := placement.NewPlacer(brokers, nil, nil, 1)
			var members []hwv1alpha1.Partition
			for index := range int32(120) {
				replicas := initial.Place(factors[0])
				add(&metadata.PartitionRecord{
					TopicID: topicID, PartitionID: index, Replicas: replicas, ISR: replicas, Leader: replicas[0], Directories: make([]ident.UUID, len(replicas)),
				})
				members = append(members, member(index, func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor = ptr(int32(factors[1])) }))
			}
			im := delta.Image(100, 1)
			f, assignments := newFamily("t", members, im), make([][]ident.NodeID, len(members))
			for i := range members {
				replicas, err := f.planMove(&members[i], im, anyNode)
				if err != nil || len(replicas) != factors[1] {
					t.Fatalf("%s, factors %v: partition %d gets %v, %v", layout, factors, i, replicas, err)
				}
				for _, id := range replicas {
					assignments[i] = append(assignments[i], ident.NodeID(id))
				}
			}
			if err := placementtest.CheckFailover(layout, assignments, 0); err != nil {
				t.Errorf("%s, factors %v: %v", layout, factors, err)
			}
		}
	}
}
