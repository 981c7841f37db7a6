package moves

import (
	"context"
	"errors"
	"slices"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
)

const defaultMaxConcurrent = 8

// AnyReplica matches every reassignment.
func AnyReplica(gate.Replica) bool { return true }

// Reassigning counts the reassignments in progress that match.
func Reassigning(image *metadata.Image, match func(gate.Replica) bool) (n int) {
	for topic := range image.Topics() {
		for index, p := range topic.Partitions() {
			if p.Reassigning() && match(gate.Replica{Topic: topic.Name, Index: index, Partition: p}) {
				n++
			}
		}
	}
	return n
}

// FreeSlots returns how many more reassignments may start, given which of those in progress occupy a slot.
func FreeSlots(snap observed.Snapshot, occupies func(gate.Replica) bool) int {
	limit := defaultMaxConcurrent
	if r := snap.RS.Spec.Reassignment; r != nil && r.MaxConcurrent != nil {
		limit = int(*r.MaxConcurrent)
	}
	return limit - Reassigning(snap.State.Image, occupies)
}

// PlacementInput describes the cluster to the planner. Partitions with an explicit assignment are always fixed.
func PlacementInput(snap observed.Snapshot, sizes map[cluster.PartitionRef]Size, receives func(broker int32) bool, fixed func(gate.Replica) bool) rebalance.Cluster {
	c, size := rebalance.Cluster{Racks: map[ident.NodeID]string{}}, 0
	for topic := range snap.State.Image.Topics() {
		size += topic.NumPartitions()
	}
	c.Partitions = make([]rebalance.Partition, 0, size)
	c.VolumeBytes = snap.RS.Spec.Storage.Size.Value()
	own := snap.Brokers()
	for broker := range snap.State.Image.Brokers() {
		rack := observed.RackOf(snap.State.Image, int32(broker.ID))
		if own[broker.ID] && receives(int32(broker.ID)) {
			c.Brokers = append(c.Brokers, rebalance.Broker{ID: broker.ID, Rack: rack})
		} else {
			c.Racks[broker.ID] = rack
		}
	}
	for topic := range snap.State.Image.Topics() {
		for index, p := range topic.Partitions() {
			r := gate.Replica{Topic: topic.Name, Index: index, Partition: p}
			size := sizes[observed.RefOf(r)]
			c.Partitions = append(c.Partitions, rebalance.Partition{
				Topic: topic.Name, Index: index, Replicas: TargetOf(p), Bytes: size.Bytes, SkippedBytes: size.Bytes - size.CopiedBytes,
				Fixed: snap.Pinned[observed.TopicIndex{Topic: topic.Name, Index: index}] != nil || fixed(r),
			})
		}
	}
	return c
}

// TargetOf is p.Target without a copy in the common case. Do not modify the result.
func TargetOf(p *metadata.Partition) []ident.NodeID {
	if len(p.Removing) == 0 {
		return p.Replicas
	}
	return p.Target()
}

// Start starts the moves. A rejected move does not hold up the others.
func Start(ctx context.Context, admin cluster.Admin, moves []rebalance.Move) (firstRejection error) {
	for _, move := range moves {
		switch err := admin.Reassign(ctx, move.Topic, move.Index, ident.Int32s(move.Replicas)); {
		case err != nil && !isRefused(err):
			return err
		case firstRejection == nil:
			firstRejection = err
		}
	}
	return firstRejection
}

// Revert cancels the broker's reassignments that match, except those of Partitions with an explicit assignment. The
// controller rejects a cancellation that would leave too few copies; that reassignment completes instead.
func Revert(ctx context.Context, snap observed.Snapshot, view disruption.View, broker ident.NodeID, match func(gate.Replica) bool) error {
	var moves []rebalance.Move
	for _, r := range view.Hosted(broker) {
		if len(r.Adding) != 1 || len(r.Removing) == 0 || snap.Pinned[observed.TopicIndex{Topic: r.Topic, Index: r.Index}] != nil || !match(r) {
			continue
		}
		target := r.Target()
		i := slices.Index(target, r.Adding[0])
		moves = append(moves, rebalance.Move{Topic: r.Topic, Index: r.Index, Replicas: slices.Replace(target, i, i+1, r.Removing...)})
	}
	if err := Start(ctx, snap.Admin, moves); !isRefused(err) {
		return err
	}
	return nil
}

func isRefused(err error) bool {
	var refused *cluster.RefusedError
	return errors.As(err, &refused)
}

// OwnFactor counts the replicas of a partition's target that are on the given brokers.
func OwnFactor(p *metadata.Partition, own map[ident.NodeID]bool) int {
	return len(slices.DeleteFunc(p.Target(), func(id ident.NodeID) bool { return !own[id] }))
}
