package recovery

import (
	"math"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

var orders = ident.TopicPartition{Topic: ident.UUID{0: 5, 15: 1}}

// sourceImage has the brokers 0 to 2 and one partition, and ends at offset 100 in epoch 3.
func sourceImage(t *testing.T, leaderEpoch ident.Epoch, nextProducerID int64) *metadata.Image {
	t.Helper()
	var records []metadata.Record
	var directories []ident.UUID
	brokers := []ident.NodeID{0, 1, 2}
	for _, id := range brokers {
		directories = append(directories, replica(id).DirectoryID)
		records = append(records, &metadata.RegisterBrokerRecord{Version: 3, BrokerID: id, BrokerEpoch: 10, LogDirs: []ident.UUID{replica(id).DirectoryID}})
	}
	records = append(records,
		&metadata.TopicRecord{Name: "orders", TopicID: orders.Topic},
		&metadata.PartitionRecord{
			Version: 2, TopicID: orders.Topic, Replicas: brokers, ISR: brokers, Directories: directories,
			Leader: 1, LeaderEpoch: leaderEpoch, PartitionEpoch: 8,
		},
		&metadata.ProducerIDsRecord{NextProducerID: nextProducerID},
	)
	delta := metadata.NewDelta(metadata.Empty())
	for _, r := range records {
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	return delta.Image(99, 3)
}

func TestImageFencesLostBrokersAndSkipsEpochsAndProducerIDs(t *testing.T) {
	replaced := survivor(2, 0, 0)
	replaced.DirectoryID = ident.UUID{0: 10}
	plan, err := NewPlan(cluster, self, []Survivor{survivor(0, 3, 100), replaced})
	if err != nil {
		t.Fatal(err)
	}
	source := sourceImage(t, 5, 2000)
	image, err := plan.Image(source)
	if err != nil {
		t.Fatal(err)
	}
	for id, fenced := range map[ident.NodeID]bool{0: false, 1: true, 2: true} {
		if b, ok := image.Broker(id); !ok || b.Fenced != fenced || b.Epoch != 10 {
			t.Errorf("broker %d is %+v, want fenced: %v", id, b, fenced)
		}
	}
	p, _ := image.Partition(orders)
	if p.LeaderEpoch != 5+partitionEpochGap || p.PartitionEpoch != 8+partitionEpochGap || p.Leader != 1 || !slices.Equal(p.ISR, p.Replicas) {
		t.Errorf("the partition is %+v", p)
	}
	if image.NextProducerID() != ident.FirstProducerID(cluster.String())+producerIDGap || image.SnapshotID() != plan.Snapshot {
		t.Errorf("next producer id %d, snapshot %s", image.NextProducerID(), image.SnapshotID())
	}
	later := ident.FirstProducerID(cluster.String()) + 2000
	if image, err := plan.Image(sourceImage(t, 5, later)); err != nil || image.NextProducerID() != later+producerIDGap {
		t.Errorf("producer ids in the cluster's range were not skipped: %v", err)
	}
	if !source.Equal(sourceImage(t, 5, 2000)) {
		t.Error("the source image was modified")
	}
}

func TestImageRejectsCountersThatWouldOverflow(t *testing.T) {
	for _, source := range []*metadata.Image{sourceImage(t, math.MaxInt32-1, 0), sourceImage(t, 0, math.MaxInt64-1)} {
		if _, err := (Plan{}).Image(source); err == nil {
			t.Error("got no error")
		}
	}
}
