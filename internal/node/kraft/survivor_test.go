package kraft

import (
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/recovery"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

func TestReplayAppliesTheTailExceptAnOpenTransaction(t *testing.T) {
	topic := func(name string) metadata.Record {
		return &metadata.TopicRecord{Name: name, TopicID: nodetest.UUID(5, ident.NodeID(name[0]))}
	}
	begin, end := &metadata.BeginTransactionRecord{}, &metadata.EndTransactionRecord{}
	batches := map[ident.Offset][]byte{
		0: metadata.EncodeBatch(0, 1, 0, topic("a"), begin, topic("b")),
		3: metadata.EncodeBatch(3, 1, 0, end, topic("c")),
		5: metadata.EncodeBatch(5, 2, 0, begin, topic("d")),
	}
	read := func(from ident.Offset) ([]byte, error) {
		if from == 1 {
			from = 0
		}
		return batches[from], nil
	}
	image := metadata.Empty()
	for _, step := range []struct {
		end    ident.Offset
		topics []string
		id     metadata.SnapshotID
	}{
		{3, []string{"a"}, metadata.SnapshotID{EndOffset: 1, Epoch: 1}}, // inside the first batch
		{7, []string{"a", "b", "c"}, metadata.SnapshotID{EndOffset: 5, Epoch: 1}},
	} {
		var err error
		if image, err = replay(image, step.end, read); err != nil {
			t.Fatal(err)
		}
		var topics []string
		for topic := range image.Topics() {
			topics = append(topics, topic.Name)
		}
		if !slices.Equal(topics, step.topics) || image.SnapshotID() != step.id {
			t.Fatalf("up to offset %d: got %v at %s, want %v at %s", step.end, topics, image.SnapshotID(), step.topics, step.id)
		}
	}
	if _, err := replay(image, 8, read); err == nil {
		t.Error("a log that ends early was accepted")
	}
}

func TestOnlyAnInstallAcrossARecoveryLeavesTheBrokerUnfenced(t *testing.T) {
	for _, test := range []struct {
		from, snapshot ident.Epoch
		want           bool
	}{
		{3, 3 + recovery.EpochGap, true},
		{3, 40, false},
		{0, 3 + recovery.EpochGap, false}, // a new node
		{4 + recovery.EpochGap, 9 + recovery.EpochGap, false},
	} {
		install := raft.Install{Active: true, FromEpoch: test.from, Snapshot: raft.SnapshotID{End: 100, Epoch: test.snapshot}}
		if got := crossesRecovery(install); got != test.want {
			t.Errorf("from epoch %d to %d: got %v", test.from, test.snapshot, got)
		}
	}
}
