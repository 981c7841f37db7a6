package forecast

import (
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestDiscardingTheLastReplicasOfADeletedTopicIsALoss(t *testing.T) {
	f := newFixture(t, newReplicaSet(4))
	deleted := deletedtopic.Topic{Name: "orders", ID: ident.UUID{1}, Partitions: 3, Replicas: 5, Brokers: []ident.NodeID{0, 2, 3}}
	records := deleted.Store([]deletedtopic.Partition{
		{Replicas: []ident.NodeID{2, 3}, InSync: []ident.NodeID{2, 3}},
		{Replicas: []ident.NodeID{3, 2}, InSync: []ident.NodeID{3}},
		{Replicas: []ident.NodeID{0}, InSync: []ident.NodeID{0}},
	})
	for id, replicas := range map[ident.NodeID]string{2: "ii", 3: "ii"} { // Broker 0 has not reported.
		note := deleted.HoldingNote(id, deletedtopic.Holding{Replicas: replicas})
		records = append(records, &metadata.ConfigRecord{
			ResourceType: metadata.ResourceBroker, ResourceName: deletedtopic.NotesResourceName, Name: note.Name, Value: note.Value,
		})
	}
	lossesOf := func(edit func(*spec)) []string {
		in := f.input([]client.Object{f.spec(edit)})
		delta := metadata.NewDelta(in.Observed.Image)
		for _, record := range records {
			if err := delta.Replay(record); err != nil {
				t.Fatal(err)
			}
		}
		in.Observed.Image = delta.Image(in.Observed.Image.Position())
		plan, err := Change(t.Context(), in)
		if err != nil {
			t.Fatal(err)
		}
		return lossTexts(plan.Losses)
	}
	prefix := "RecordsDeleted: the deletion of topic orders (id " + deleted.ID.String() + ") can no longer be undone completely, because the replicas of "
	f.equal([]string{prefix + "partitions 0, 1, 2 are discarded"}, lossesOf(smallerBrokers))
	f.equal([]string{prefix + "partition 1 are discarded"}, lossesOf(func(s *spec) { s.Replicas = 3 }))
	f.equal([]string{}, lossesOf(func(s *spec) { s.Replicas = 5 }))
}
