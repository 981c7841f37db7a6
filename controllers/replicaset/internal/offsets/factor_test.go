//go:build ignore

package replicaset

import (
	"fmt"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

type ids = []ident.NodeID

// withOffsets returns 3 healthy brokers whose only topic is the offsets topic with one partition.
func withOffsets(p metadata.PartitionRecord) *facts {
	f := healthy()
	f.problems.now = f.now.Time
	f.commit(&metadata.RemoveTopicRecord{TopicID: ident.UUID{5}})
	p.TopicID = ident.UUID{6}
	if p.Directories == nil {
		p.Directories = make([]ident.UUID, len(p.Replicas))
	}
	if p.ISR == nil {
		p.ISR = p.Replicas
	}
	f.commit(&metadata.TopicRecord{Name: offsetsTopic, TopicID: p.TopicID})
	f.commit(&p)
	return &f
}

func operatorOf(f *facts) *operator {
	return &operator{f: f, view: newView(f), scaleDown: planScaleDown(f)}
}

func unready(id int32) func(*facts) {
	return func(f *facts) { f.found.pods[id].Status.Conditions = nil }
}

func deletedVolume(id int32) func(*facts) {
	return func(f *facts) { f.found.claims[id].DeletionTimestamp = &f.now }
}

func TestPlanOffsetsGrowth(t *testing.T) {
	const inProgress, tooFew = "waiting for the reassignments in progress", "waiting for more brokers to be available and in sync"
	single := metadata.PartitionRecord{Replicas: ids{0}}
	for _, c := range []struct {
		name           string
		partition      metadata.PartitionRecord
		change         func(*facts)
		want, activity string
	}{
		{"all brokers are available", single, nil, "[[0 1 2]]", inProgress},
		{"the metadata is not confirmed", single, func(f *facts) { f.quorum = nil }, "[]", "waiting for a quorum leader"},
		{"a broker is starting", single, func(f *facts) {
			unready(2)(f)
			f.found.pods[2].CreationTimestamp = f.now
		}, "[]", "waiting for broker 2 to become available"},
		{"a broker stays unavailable", single, unready(2), "[[0 1]]", inProgress},
		{"no other broker is available", metadata.PartitionRecord{Replicas: ids{0, 1}}, unready(2), "[]", tooFew},
		{"a volume is being deleted", single, deletedVolume(1), "[[0 2]]", inProgress},
		{"the only copy is on a deleted volume", single, deletedVolume(0), "[[0 1 2]]", inProgress},
		{"no leader", metadata.PartitionRecord{Replicas: ids{0}, Leader: ident.NoNode}, nil, "[]", tooFew},
		{"a replica is out of sync", metadata.PartitionRecord{Replicas: ids{0, 1}, ISR: ids{0}}, nil, "[]", tooFew},
		{"a reassignment is in progress", metadata.PartitionRecord{Replicas: ids{0, 1}, ISR: ids{0}, AddingReplicas: ids{1}}, nil, "[]", inProgress},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := withOffsets(c.partition)
			if c.change != nil {
				c.change(f)
			}
			moves, activity := operatorOf(f).planOffsetsGrowth(3)
			var got []ids
			for _, move := range moves {
				got = append(got, move.Replicas)
			}
			if fmt.Sprint(got) != c.want || activity != c.activity {
				t.Errorf("got %v, %q; want %s, %q", got, activity, c.want, c.activity)
			}
		})
	}
}

func TestPlanOffsetsShrinkOfBroker2(t *testing.T) {
	all := metadata.PartitionRecord{Replicas: ids{0, 1, 2}}
	for _, c := range []struct {
		name      string
		partition metadata.PartitionRecord
		change    func(*facts)
		want      string
	}{
		{"all replicas are in sync", all, nil, "[[0 1]]"},
		{"the surplus broker is down", metadata.PartitionRecord{Replicas: ids{0, 1, 2}, ISR: ids{0, 1}}, unready(2), "[[0 1]]"},
		{"the surplus broker is being added", metadata.PartitionRecord{Replicas: ids{0, 1, 2}, ISR: ids{0, 1}, AddingReplicas: ids{2}}, nil, "[[0 1]]"},
		{"a remaining broker can take the replica", metadata.PartitionRecord{Replicas: ids{0, 2}}, nil, "[]"},
		{"a remaining replica is out of sync", metadata.PartitionRecord{Replicas: ids{0, 1, 2}, ISR: ids{0, 2}}, nil, "[]"},
		{"a remaining replica is corrupt", metadata.PartitionRecord{Replicas: ids{0, 1, 2}, Directories: []ident.UUID{{}, ident.LostDirectory, {}}}, nil, "[]"},
		{"a remaining broker is down and not fenced yet", all, unready(1), "[]"},
		{"a remaining volume is being deleted", all, deletedVolume(0), "[]"},
		{"a remaining broker is about to restart", all, func(f *facts) { f.record(0, hwv1alpha1.DisruptionUpdate) }, "[]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := withOffsets(c.partition)
			f.rs.Spec.Replicas, f.surplus = 2, []int32{2}
			if c.change != nil {
				c.change(f)
			}
			var got []ids
			for _, move := range operatorOf(f).planOffsetsShrink(2) {
				got = append(got, move.Replicas)
			}
			if fmt.Sprint(got) != c.want {
				t.Errorf("got %v, want %s", got, c.want)
			}
		})
	}
}

func TestOffsetsTopicIsCountedButNotAsUnmanaged(t *testing.T) {
	for _, replicas := range []ids{{0}, {0, 1}} {
		image := withOffsets(metadata.PartitionRecord{Replicas: replicas}).state.Image
		if got := count(image, nil, 2); got != (hwv1alpha1.PartitionCounts{Total: 1}) {
			t.Errorf("replicas %v with default min ISR 2: got %+v, want 1 healthy partition", replicas, got)
		}
	}
}
