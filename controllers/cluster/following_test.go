package cluster

import (
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestStateHasTheLatestISRExitOfEachReplica(t *testing.T) {
	partition, all := ident.TopicPartition{Topic: ident.UUID{1}}, []ident.NodeID{1, 2, 3}
	f := &following{live: &live{notify: func(Change) {}}, exits: &ISRExitLog{}}
	image := metadata.Empty()
	step := func(records ...metadata.Record) {
		t.Helper()
		old, delta := image, metadata.NewDelta(image)
		for _, r := range records {
			if err := delta.Replay(r); err != nil {
				t.Fatal(err)
			}
		}
		image = delta.Image(0, 1)
		f.step(observer.Step{Old: old, New: image, Delta: delta})
	}
	isr := func(ids ...ident.NodeID) metadata.Record {
		r := metadata.NewPartitionChange(2)
		r.TopicID, r.ISR = partition.Topic, ids
		return r
	}
	expect := func(when string, until int32, epochs ...int32) {
		t.Helper()
		var got []int32
		for _, exit := range f.live.State().Exits.Until(partition, until) {
			got = append(got, exit.PartitionEpoch)
		}
		if !slices.Equal(got, epochs) {
			t.Errorf("%s: exits at partition epochs %v, want %v", when, got, epochs)
		}
	}

	step(&metadata.TopicRecord{Name: "a", TopicID: partition.Topic},
		&metadata.PartitionRecord{Version: 2, TopicID: partition.Topic, Replicas: all, ISR: all, Leader: 1, Directories: make([]ident.UUID, 3)},
		isr(1, 2), isr(all...))
	f.done = true
	step(isr(1, 3))
	expect("with the first catch-up", 9, 1, 3)
	expect("for an older image", 2, 1)
	step(isr(1))
	expect("after another exit of a replica", 9, 3, 4)

	f.step(observer.Step{Old: image, New: image, Delta: metadata.Compare(image, image), Snapshot: true})
	expect("after a snapshot", 9)
	step(isr(all...), isr(1, 2))
	expect("after an exit that follows the snapshot", 9, 6)
	step(isr(1), &metadata.RemoveTopicRecord{TopicID: partition.Topic})
	expect("after the topic's deletion", 9)
}
