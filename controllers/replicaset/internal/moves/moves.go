//go:build ignore

package replicaset

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/internal/gate"
	"github.com/highwater-io/highwater/internal/rebalance"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	defaultMaxConcurrent = 8
	// sizesMaxAge is how long partition sizes are reused. Measuring them takes a request to every broker.
	sizesMaxAge = 30 * time.Second
)

func rackOf(image *metadata.Image, id int32) string {
	if image != nil {
		if broker, found := image.Broker(ident.NodeID(id)); found && broker.Rack != nil {
			return *broker.Rack
		}
	}
	return ""
}

func anyReplica(gate.Replica) bool { return true }

// reassigning counts the reassignments in progress that match.
func reassigning(image *metadata.Image, match func(gate.Replica) bool) (n int) {
	for topic := range image.Topics() {
		for index, p := range topic.Partitions() {
			if p.Reassigning() && match(gate.Replica{Topic: topic.Name, Index: index, Partition: p}) {
				n++
			}
		}
	}
	return n
}

// freeSlots returns how many more reassignments may start, given which of those in progress occupy a slot.
func freeSlots(f *facts, occupies func(gate.Replica) bool) int {
	limit := defaultMaxConcurrent
	if r := f.rs.Spec.Reassignment; r != nil && r.MaxConcurrent != nil {
		limit = int(*r.MaxConcurrent)
	}
	return limit - reassigning(f.state.Image, occupies)
}

// dependable reports whether a broker is available, and is neither being restarted nor about to lose its volume.
func (o *operator) dependable(id int32) bool {
	return o.view.available(o.f, id) && !o.f.volumeDeleted(id) && disruptionOf(o.f.ops.disruptions, id) == nil
}

// canReceive reports whether replicas may be moved to a broker.
func (o *operator) canReceive(id int32) bool {
	return o.dependable(id) && !slices.Contains(o.scaleDown.removable, id)
}

// placementInput describes the cluster to the planner. Partitions with an explicit assignment are always fixed.
func placementInput(f *facts, sizes map[cluster.PartitionRef]int64, receives func(broker int32) bool, fixed func(gate.Replica) bool) rebalance.Cluster {
	c := rebalance.Cluster{Racks: map[ident.NodeID]string{}, Partitions: make([]rebalance.Partition, 0, len(f.managed))}
	own := f.brokers()
	for broker := range f.state.Image.Brokers() {
		rack := rackOf(f.state.Image, int32(broker.ID))
		if own[broker.ID] && receives(int32(broker.ID)) {
			c.Brokers = append(c.Brokers, rebalance.Broker{ID: broker.ID, Rack: rack})
		} else {
			c.Racks[broker.ID] = rack
		}
	}
	for topic := range f.state.Image.Topics() {
		for index, p := range topic.Partitions() {
			r := gate.Replica{Topic: topic.Name, Index: index, Partition: p}
			c.Partitions = append(c.Partitions, rebalance.Partition{
				Topic: topic.Name, Index: index, Replicas: targetOf(p), Bytes: sizes[refOf(r)],
				Fixed: f.pinned[topicIndex{topic.Name, index}] != nil || fixed(r),
			})
		}
	}
	return c
}

// targetOf is p.Target without a copy in the common case. Do not modify the result.
func targetOf(p *metadata.Partition) []ident.NodeID {
	if len(p.Removing) == 0 {
		return p.Replicas
	}
	return p.Target()
}

// partitionBytes returns recent partition sizes. They are nil if a broker's version does not report them.
func (o *operator) partitionBytes(ctx context.Context) (map[cluster.PartitionRef]int64, error) {
	if now := o.f.problems.now; now.Sub(o.past.sizesAt) > sizesMaxAge {
		sizes, err := o.f.maintenance.PartitionBytes(ctx)
		if err != nil && !errors.Is(err, cluster.ErrSizesUnsupported) {
			return nil, err
		}
		o.past.sizes, o.past.sizesAt = sizes, now
	}
	return o.past.sizes, nil
}

// reassign starts the moves. A rejected move does not hold up the others.
func (o *operator) reassign(ctx context.Context, moves []rebalance.Move) (firstRejection error) {
	for _, move := range moves {
		replicas := make([]int32, len(move.Replicas))
		for i, id := range move.Replicas {
			replicas[i] = int32(id)
		}
		switch err := o.f.admin.Reassign(ctx, move.Topic, move.Index, replicas); {
		case err != nil && !isRefused(err):
			return err
		case firstRejection == nil:
			firstRejection = err
		}
	}
	return firstRejection
}

// revert cancels the broker's reassignments that match, except those of Partitions with an explicit assignment. The
// controller rejects a cancellation that would leave too few copies; that reassignment completes instead.
func (o *operator) revert(ctx context.Context, broker ident.NodeID, match func(gate.Replica) bool) error {
	var moves []rebalance.Move
	for _, r := range o.view.Hosted(broker) {
		if len(r.Adding) != 1 || len(r.Removing) == 0 || o.f.pinned[topicIndex{r.Topic, r.Index}] != nil || !match(r) {
			continue
		}
		target := r.Target()
		i := slices.Index(target, r.Adding[0])
		moves = append(moves, rebalance.Move{Topic: r.Topic, Index: r.Index, Replicas: slices.Replace(target, i, i+1, r.Removing...)})
	}
	if err := o.reassign(ctx, moves); !isRefused(err) {
		return err
	}
	return nil
}

func isRefused(err error) bool {
	var refused *cluster.RefusedError
	return errors.As(err, &refused)
}
