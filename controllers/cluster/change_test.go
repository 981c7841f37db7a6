package cluster

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestChangeCountsChangedAndRejoiningPartitions(t *testing.T) {
	topic := ident.UUID{5}
	register := func(id ident.NodeID) metadata.Record {
		return &metadata.RegisterBrokerRecord{BrokerID: id, BrokerEpoch: 1, IncarnationID: ident.UUID{1}}
	}
	partition := func(index int32, replicas ...ident.NodeID) metadata.Record {
		return &metadata.PartitionRecord{TopicID: topic, PartitionID: index, Replicas: replicas, ISR: replicas, Directories: make([]ident.UUID, len(replicas))}
	}
	fencing := func(change int8) metadata.Record {
		return &metadata.BrokerRegistrationChangeRecord{BrokerID: 1, BrokerEpoch: 1, Fenced: change}
	}
	image, total := metadata.Empty(), Change{}
	for offset, c := range []struct {
		name    string
		records []metadata.Record
		want    int
	}{
		{"brokers register", []metadata.Record{register(0), register(1)}, 0},
		{"a topic is created", []metadata.Record{&metadata.TopicRecord{Name: "t", TopicID: topic}, partition(0, 0), partition(1, 0, 1), partition(2, 1)}, 3},
		{"a broker is fenced", []metadata.Record{fencing(metadata.Fence)}, 0},
		{"it is unfenced", []metadata.Record{fencing(metadata.Unfence)}, 2},
		{"it starts to shut down", []metadata.Record{&metadata.BrokerRegistrationChangeRecord{
			BrokerID: 1, BrokerEpoch: 1, InControlledShutdown: metadata.ControlledShutdown,
		}}, 0},
	} {
		delta := metadata.NewDelta(image)
		for _, record := range c.records {
			metadata.Pinned.Stamp(record)
			if err := delta.Replay(record); err != nil {
				t.Fatal(c.name, err)
			}
		}
		step := observer.Step{Old: image, New: delta.Image(ident.Offset(offset), 1), Delta: delta}
		change, _ := ChangeOf(types.NamespacedName{Name: "logs"}, step)
		if change.Partitions != c.want {
			t.Errorf("%s: %d partitions, want %d", c.name, change.Partitions, c.want)
		}
		image = step.New
		total.Merge(change)
	}
	if total.Partitions != 5 {
		t.Errorf("the merged change has %d partitions, want 5", total.Partitions)
	}
}

func TestARecoveryPointConcernsNoPartition(t *testing.T) {
	for everything, changes := range map[bool]marks.BackupChanges{
		false: marks.Backup{RecoveryPointMs: 1}.ChangesFrom(marks.Backup{}),
		true:  marks.TopicRestore{Name: "t"}.Set(),
	} {
		old := metadata.Empty()
		delta := metadata.NewDelta(old)
		if err := delta.Replay(marks.BackupRecords(old, &changes.Request().Resources[0])[0]); err != nil {
			t.Fatal(err)
		}
		change, _ := ChangeOf(types.NamespacedName{}, observer.Step{Old: old, New: delta.Image(1, 1), Delta: delta})
		if change.Everything != everything {
			t.Errorf("%v: got %+v", changes, change)
		}
	}
}

func TestChangeOfAnExistingPartitionIsNeverRoutine(t *testing.T) {
	set, topic, image := types.NamespacedName{Name: "logs"}, ident.UUID{1}, metadata.Empty()
	commit := func(records ...metadata.Record) Change {
		old, delta := image, metadata.NewDelta(image)
		for _, r := range records {
			if err := delta.Replay(r); err != nil {
				t.Fatal(err)
			}
		}
		image = delta.Image(1, 1)
		change, _ := ChangeOf(set, observer.Step{Old: old, New: image, Delta: delta})
		return change
	}
	shrink := metadata.NewPartitionChange(1)
	shrink.TopicID, shrink.ISR = topic, []ident.NodeID{1}
	created := commit(&metadata.TopicRecord{Name: "t", TopicID: topic}, &metadata.PartitionRecord{TopicID: topic, Replicas: []ident.NodeID{1, 2}})
	shrunk := commit(shrink)
	var merged Change
	for i, step := range []struct {
		change  Change
		routine bool
	}{{created, true}, {created, true}, {shrunk, false}, {created, false}} {
		if merged.Merge(step.change); merged.Routine != step.routine {
			t.Errorf("after change %d, routine is %t", i, merged.Routine)
		}
	}
}

func TestAChangeNamesSinglePartitionsOnlyOfALargeTopic(t *testing.T) {
	topic, image := ident.UUID{1}, metadata.Empty()
	grow := func(from, to int32, records ...metadata.Record) Change {
		for index := from; index < to; index++ {
			records = append(records, &metadata.PartitionRecord{
				TopicID: topic, PartitionID: index, Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}, Directories: make([]ident.UUID, 1),
			})
		}
		old, delta := image, metadata.NewDelta(image)
		for _, record := range records {
			metadata.Pinned.Stamp(record)
			if err := delta.Replay(record); err != nil {
				t.Fatal(err)
			}
		}
		image = delta.Image(ident.Offset(to), 1)
		change, _ := ChangeOf(types.NamespacedName{}, observer.Step{Old: old, New: image, Delta: delta})
		return change
	}
	for _, change := range []Change{grow(0, 2, &metadata.TopicRecord{Name: "t", TopicID: topic}), grow(2, 3), grow(3, 50)} {
		if !slices.Equal(change.Topics, []string{"t"}) || change.Single != nil {
			t.Errorf("got %+v", change)
		}
	}
	if change := grow(50, 51); change.Topics != nil || !slices.Equal(change.Single, []PartitionRef{{"t", 50}, {"t", 0}, {"t", 51}}) {
		t.Errorf("got %+v", change)
	}
}
