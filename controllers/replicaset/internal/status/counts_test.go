//go:build ignore

package replicaset

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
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
