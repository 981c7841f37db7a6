package moves

import (
	"fmt"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

type ids = []ident.NodeID

// poolOf returns the pool in which the stored disruptions are recorded again.
func poolOf(snap *observed.Snapshot, removable ...int32) Pool {
	pool := Pool{Snapshot: *snap, View: disruption.NewView(*snap, voters.Step{}), Removable: removable}
	for _, d := range snap.RS.Status.Disruptions {
		pool.Disruptions, _ = pool.Disruptions.With(*snap, d.NodeID, d.Reason)
	}
	return pool
}

func unready(id int32) func(*observed.Snapshot) {
	return func(snap *observed.Snapshot) { snap.Pods[id].Status.Conditions = nil }
}

func deletedVolume(id int32) func(*observed.Snapshot) {
	return func(snap *observed.Snapshot) { snap.Claims[id].DeletionTimestamp = new(snap.Timestamp()) }
}

func TestPlanOffsetsGrowth(t *testing.T) {
	const inProgress, tooFew = "waiting for the reassignments in progress", "waiting for more brokers to be available and in sync"
	single := metadata.PartitionRecord{Replicas: ids{0}}
	for _, c := range []struct {
		name           string
		partition      metadata.PartitionRecord
		change         func(*observed.Snapshot)
		want, activity string
	}{
		{"all brokers are available", single, nil, "[[0 1 2]]", inProgress},
		{"the metadata is not confirmed", single, func(snap *observed.Snapshot) { snap.Quorum = nil }, "[]", "waiting for a quorum leader"},
		{"a broker is starting", single, func(snap *observed.Snapshot) {
			unready(2)(snap)
			snap.Pods[2].CreationTimestamp = snap.Timestamp()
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
			snap := fixture.WithOffsets(c.partition)
			if c.change != nil {
				c.change(snap)
			}
			planned, activity := planGrowth(poolOf(snap), 3)
			var got []ids
			for _, move := range planned {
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
		change    func(*observed.Snapshot)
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
		{"a remaining broker is about to restart", all, func(snap *observed.Snapshot) {
			snap.RS.Status.Disruptions = []hwv1alpha1.Disruption{{NodeID: 0, Reason: hwv1alpha1.DisruptionUpdate}}
		}, "[]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			snap := fixture.WithOffsets(c.partition)
			snap.RS.Spec.Replicas, snap.Surplus = 2, []int32{2}
			if c.change != nil {
				c.change(snap)
			}
			var got []ids
			for _, move := range planShrink(poolOf(snap, 2), 2) {
				got = append(got, move.Replicas)
			}
			if fmt.Sprint(got) != c.want {
				t.Errorf("got %v, want %s", got, c.want)
			}
		})
	}
}
