package inmemory_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/quorum/inmemory"
)

var partition = ident.TopicPartition{Topic: ident.UUID{1}}

// leaderless returns metadata without bootstrap records, in which both replicas of t-0 are live and only 1 is in sync.
func leaderless(t *testing.T) *metadata.Image {
	records := []metadata.Record{
		&metadata.RegisterBrokerRecord{BrokerID: 0, BrokerEpoch: 1},
		&metadata.RegisterBrokerRecord{BrokerID: 1, BrokerEpoch: 2},
		&metadata.TopicRecord{Name: "t", TopicID: partition.Topic},
		&metadata.PartitionRecord{
			TopicID: partition.Topic, Replicas: []ident.NodeID{0, 1}, ISR: []ident.NodeID{1}, Leader: ident.NoNode,
			Directories: make([]ident.UUID, 2),
		},
	}
	metadata.Pinned.Stamp(records...)
	delta := metadata.NewDelta(metadata.Empty())
	for _, record := range records {
		if err := delta.Replay(record); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(ident.Offset(len(records)-1), 1)
}

func TestActivateRepairsTheMetadata(t *testing.T) {
	c, err := inmemory.Activate(leaderless(t), controller.Config{Random: rand.NewPCG(1, 1)})
	if err != nil {
		t.Fatal(err)
	}
	c.CatchUp(map[ident.NodeID]bool{0: true})
	if p, _ := c.Image().Partition(partition); !c.Image().ELR() || p.Leader != 1 || !slices.Equal(p.ISR, []ident.NodeID{1, 0}) {
		t.Errorf("got ELR %t, leader %d and ISR %v; want true, 1 and [1 0]", c.Image().ELR(), p.Leader, p.ISR)
	}
}

func TestDecideAddsOnlyTheRecordsOfTheRequest(t *testing.T) {
	request := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("1")}},
	}}}
	d, err := inmemory.Decide(leaderless(t), controller.Config{Random: rand.NewPCG(1, 1)}, request)
	if err != nil {
		t.Fatal(err)
	}
	if p, _ := d.Image.Partition(partition); len(d.Records) != 1 || d.Offset != 4 || d.Image.ELR() || p.Leader != ident.NoNode {
		t.Errorf("got %d records at offset %d, ELR %t and leader %d; want 1 at 4, false and none", len(d.Records), d.Offset, d.Image.ELR(), p.Leader)
	}
}
