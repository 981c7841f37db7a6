package status

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestAReplicaThatIsBeingAddedIsNotMissed(t *testing.T) {
	delta := metadata.NewDelta(metadata.Empty())
	id := ident.UUID{1}
	for _, r := range []metadata.Record{
		&metadata.TopicRecord{Name: "t", TopicID: id},
		&metadata.PartitionRecord{TopicID: id, Replicas: []ident.NodeID{0, 1, 2}, ISR: []ident.NodeID{0, 1}, AddingReplicas: []ident.NodeID{2}, Directories: make([]ident.UUID, 3)},
		&metadata.PartitionRecord{TopicID: id, PartitionID: 1, Replicas: []ident.NodeID{0, 1, 2}, ISR: []ident.NodeID{0, 2}, AddingReplicas: []ident.NodeID{2}, Directories: make([]ident.UUID, 3)},
	} {
		metadata.Pinned.Stamp(r)
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	if c := count(delta.Image(5, 1), nil, 1); c.Total != 2 || c.UnderReplicated != 1 {
		t.Errorf("%+v, want one under-replicated partition: the one whose old replica is out of sync", c)
	}
}

func TestOffsetsTopicIsCountedButNotAsUnmanaged(t *testing.T) {
	for _, replicas := range [][]ident.NodeID{{0}, {0, 1}} {
		image := fixture.WithOffsets(metadata.PartitionRecord{Replicas: replicas}).State.Image
		if got := count(image, nil, 2); got != (hwv1alpha1.PartitionCounts{Total: 1}) {
			t.Errorf("replicas %v with default min ISR 2: got %+v, want 1 healthy partition", replicas, got)
		}
	}
}

func TestAMirroredPartitionIsManagedUntilItsPromotion(t *testing.T) {
	for state, want := range map[mirrorlink.State]int32{mirrorlink.Copying: 0, mirrorlink.Promoted: 1} {
		delta, id := metadata.NewDelta(metadata.Empty()), ident.UUID{1}
		for _, r := range []metadata.Record{
			&metadata.TopicRecord{Name: "t", TopicID: id},
			&metadata.PartitionRecord{TopicID: id, Replicas: []ident.NodeID{0}, Directories: make([]ident.UUID, 1)},
			&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "t", Name: mirrorlink.ConfigName,
				Value: new(mirrorlink.Link{Serial: 1, Mirror: "m", State: state}.String())},
		} {
			metadata.Pinned.Stamp(r)
			if err := delta.Replay(r); err != nil {
				t.Fatal(err)
			}
		}
		if got := count(delta.Image(5, 1), nil, 1).Unmanaged; got != want {
			t.Errorf("%s: %d unmanaged partitions, want %d", state, got, want)
		}
	}
}
