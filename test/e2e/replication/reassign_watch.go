package replication

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/test/workload"
)

// watch follows what is committed, beside the operator and the nodes, and looks at every change of a partition.
type watch struct {
	*workload.Follower

	mu    sync.Mutex
	seen  committed
	wrong error
}

// committed is what was looked at.
type committed struct {
	changes int // of partitions
	isrs    int
	removed int // replicas that left an assignment
}

func startWatch(ctx context.Context, config observer.Config) (_ *watch, err error) {
	w := &watch{}
	config.OnStep = w.step
	w.Follower, err = workload.Follow(ctx, config)
	return w, err
}

// look returns what was seen, and an error for what must not be.
func (w *watch) look() (committed, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.seen, errors.Join(w.wrong, w.State().Err)
}

// partition is what is committed of partition 0 of a topic.
func (w *watch) partition(topic string) metadata.Partition {
	state, _ := committedOf(w.Image(), topic)
	return state
}

func committedOf(image *metadata.Image, topic string) (state metadata.Partition, id ident.UUID) {
	if t, ok := image.Topic(topic); ok {
		if p, ok := t.Partition(0); ok {
			return *p, t.ID
		}
	}
	return metadata.Partition{Leader: ident.NoNode}, ident.UUID{}
}

func (w *watch) step(s observer.Step) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range s.Delta.ChangedPartitions() {
		after, ok := s.New.Partition(id)
		if !ok {
			continue
		}
		before, _ := s.Old.Partition(id)
		removed, err := judge(before, after)
		if err != nil {
			w.wrong = errors.Join(w.wrong,
				fmt.Errorf("partition %v: %w:\n    %s\n    %s", id, err, show(before), show(after)))
		}
		w.seen.changes++
		w.seen.isrs += len(after.ISR)
		w.seen.removed += removed
	}
}

// judge looks at one change: who is in sync has a replica; when a replica leaves, the leader epoch rises; and a
// reassignment ends with all of its target in sync.
func judge(before, after *metadata.Partition) (removed int, err error) {
	for _, id := range after.ISR {
		if !slices.Contains(after.Replicas, id) {
			return 0, fmt.Errorf("%d is in sync and has no replica", id)
		}
	}
	if before == nil {
		return 0, nil
	}
	for _, id := range before.Replicas {
		if !slices.Contains(after.Replicas, id) {
			removed++
		}
	}
	if removed > 0 && after.LeaderEpoch <= before.LeaderEpoch {
		return removed, errors.New("a replica left and the leader epoch did not rise")
	}
	cancelled := func(id ident.NodeID) bool {
		return slices.Contains(before.Adding, id) && !slices.Contains(after.Replicas, id)
	}
	if one := after.PartitionEpoch == before.PartitionEpoch+1; one && before.Reassigning() && !after.Reassigning() && !slices.ContainsFunc(before.Adding, cancelled) {
		for _, id := range after.Replicas {
			if !slices.Contains(after.ISR, id) {
				return removed, fmt.Errorf("the reassignment ended while %d was not in sync", id)
			}
		}
	}
	return removed, nil
}

func show(p *metadata.Partition) string {
	if p == nil {
		return "none"
	}
	return fmt.Sprintf("replicas %v adding %v removing %v isr %v leader %d epoch %d partition epoch %d", p.Replicas, p.Adding, p.Removing, p.ISR, p.Leader, p.LeaderEpoch, p.PartitionEpoch)
}
