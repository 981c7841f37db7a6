//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/gate"
	"github.com/highwater-io/highwater/internal/rebalance"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// scaleDownPlan divides the surplus brokers into those that can be removed and those that must stay.
type scaleDownPlan struct {
	// removable is ordered by descending ID.
	removable []int32
	// obstacles says why each of the others must stay.
	obstacles []string
}

// planScaleDown keeps the brokers that an explicit assignment names, and as many of the lowest remaining IDs as the
// highest replication factor needs. Without metadata, nothing is known to be removable.
func planScaleDown(f *facts) (plan scaleDownPlan) {
	if len(f.surplus) == 0 || f.state.Image == nil {
		return plan
	}
	pinnedBy := map[int32]string{}
	for _, p := range f.pinned {
		for _, id := range p.Spec.Assignment {
			if other, found := pinnedBy[id]; slices.Contains(f.surplus, id) && (!found || p.Name < other) {
				pinnedBy[id] = p.Name
			}
		}
	}
	factor, widest := highestFactor(f)
	kept := int(f.rs.Spec.Replicas) + len(pinnedBy)
	for _, id := range f.surplus {
		switch {
		case pinnedBy[id] != "":
			plan.obstacles = append(plan.obstacles, fmt.Sprintf("broker %d stays because spec.assignment of Partition %s includes it", id, pinnedBy[id]))
		case kept < factor:
			kept++
			plan.obstacles = append(plan.obstacles, fmt.Sprintf("broker %d stays because partition %s has replication factor %d", id, widest, factor))
		default:
			plan.removable = slices.Insert(plan.removable, 0, id)
		}
	}
	return plan
}

// highestFactor returns the partition with the most replicas on this ReplicaSet's brokers. It ignores the offsets topic,
// whose factor a scale-down lowers.
func highestFactor(f *facts) (factor int, partition string) {
	own := f.brokers()
	for topic := range f.state.Image.Topics() {
		if topic.Name == offsetsTopic {
			continue
		}
		for index, p := range topic.Partitions() {
			if n := ownFactor(p, own); n > factor {
				factor, partition = n, fmt.Sprintf("%s-%d", topic.Name, index)
			}
		}
	}
	return factor, partition
}

// ownFactor counts the replicas of a partition's target that are on the given brokers.
func ownFactor(p *metadata.Partition, own map[ident.NodeID]bool) int {
	return len(slices.DeleteFunc(p.Target(), func(id ident.NodeID) bool { return !own[id] }))
}

// removeBrokers advances the removal of one surplus broker.
func (o *operator) removeBrokers(ctx context.Context) error {
	f := o.f
	if len(o.scaleDown.obstacles) > 0 {
		f.ops.report(hwv1alpha1.ReasonScaleDownBlocked, "ScaleDownBlocked", "%s; change that, or set replicas to %d",
			strings.Join(o.scaleDown.obstacles, "; "), o.remainingBrokers())
	}
	if !f.confirmed() {
		if len(f.surplus) > 0 && len(o.scaleDown.obstacles) < len(f.surplus) {
			o.reportRemoval(slices.Max(f.surplus), "waiting for a quorum leader")
		}
		return nil
	}
	f.ops.removing = slices.DeleteFunc(f.ops.removing, func(id int32) bool {
		return !slices.Contains(o.scaleDown.removable, id) && o.cancelEvacuation(ctx, id)
	})
	if len(o.scaleDown.removable) == 0 {
		return nil
	}
	if f.rs.Spec.Paused {
		f.ops.reportPaused("the removal of brokers " + listIDs(o.scaleDown.removable))
		return nil
	}
	i := slices.IndexFunc(o.scaleDown.removable, func(id int32) bool { return slices.Contains(f.ops.removing, id) })
	id := o.scaleDown.removable[max(i, 0)]
	switch {
	case i < 0: // Only a removal that is in the status can be cancelled after a restart of the operator.
		f.ops.removing = append(f.ops.removing, id)
		o.reportRemoval(id, "starting")
		return nil
	case len(o.view.Hosted(ident.NodeID(id))) > 0:
		delete(o.past.emptyAt, id)
		o.reportRemoval(id, o.evacuate(ctx, id))
		return nil
	}
	activity, err := o.retire(ctx, id)
	o.reportRemoval(id, activity)
	return err
}

func (o *operator) reportRemoval(id int32, activity string) {
	o.f.ops.report(hwv1alpha1.ReasonScalingDown, fmt.Sprintf("Removing broker %d", id), "removing broker %d: %s", id, activity)
	o.f.ops.recheckAfter(activePoll)
}

// evacuate starts reassignments away from the broker and describes the state.
func (o *operator) evacuate(ctx context.Context, id int32) string {
	f, broker := o.f, ident.NodeID(id)
	hosted := o.view.Hosted(broker)
	dropped, err := o.lowerOffsetsFactor(ctx, broker)
	if err != nil {
		return "a reassignment failed: " + lasting(err)
	}
	// A reassignment towards this broker is redirected, so it does not occupy a slot.
	slots := freeSlots(f, func(r gate.Replica) bool { return !slices.Contains(r.Target(), broker) })
	if slots > 0 {
		sizes, _ := o.partitionBytes(ctx) // Sizes only refine the choice of brokers.
		input := placementInput(f, sizes, o.canReceive, func(r gate.Replica) bool { return r.Leader == ident.NoNode || o.exceedsRemaining(r) })
		moves := rebalance.Evacuate(input, broker, slots)
		if err := o.reassign(ctx, moves); err != nil {
			return "a reassignment failed: " + lasting(err)
		}
		if len(moves) == 0 && !dropped && !slices.ContainsFunc(hosted, func(r gate.Replica) bool { return r.Reassigning() }) {
			return o.unmovable(hosted[0])
		}
	}
	return fmt.Sprintf("waiting for the reassignment of %s", gate.Names(hosted))
}

func (o *operator) unmovable(r gate.Replica) string {
	switch pinned := o.f.pinned[topicIndex{r.Topic, r.Index}]; {
	case pinned != nil:
		return fmt.Sprintf("waiting for Partition %s to apply its assignment", pinned.Name)
	case r.Leader == ident.NoNode:
		return fmt.Sprintf("partition %s has no leader to copy from", r)
	case o.exceedsRemaining(r):
		return fmt.Sprintf("waiting for the other replicas of partition %s to be available and in sync", r)
	}
	return fmt.Sprintf("waiting for an available broker that can take a replica of partition %s", r)
}

// cancelEvacuation reverts the reassignments away from a broker that is no longer being removed, and reports whether
// that is done. Replicas that have already moved stay where they are.
func (o *operator) cancelEvacuation(ctx context.Context, id int32) (done bool) {
	broker := ident.NodeID(id)
	if err := o.revert(ctx, broker, func(r gate.Replica) bool { return slices.Equal(r.Removing, []ident.NodeID{broker}) }); err != nil {
		o.reportRemoval(id, "cancelling failed: "+lasting(err))
		return false
	}
	return true
}

// retire unregisters a broker without replicas and deletes its pod. It describes the state.
func (o *operator) retire(ctx context.Context, id int32) (activity string, err error) {
	f, broker, pod := o.f, ident.NodeID(id), o.f.found.pods[id]
	if slices.Contains(idsOf(f.state.Voters), id) {
		return "waiting for it to leave the metadata quorum", nil
	}
	verdict := o.view.Stop(broker)
	if isLive(pod) {
		switch {
		case o.view.health[id] == gate.Up && !f.book.Emptied(broker, o.past.firstEmpty(id, f.state.Image)):
			return "waiting for it to delete its replica data", nil
		case !verdict.Allowed():
			return verdict.Obstacle(), nil
		case !f.record(id, hwv1alpha1.DisruptionScaleDown) || !f.evictionsExcluded:
			return "stopping its pod", nil
		}
	}
	if err := o.checkCurrent(ctx, f.rs); err != nil {
		return "", err
	}
	// This repeats if the broker registers again before it has stopped. If it receives a replica meanwhile, its pod is
	// recreated and the evacuation resumes.
	if _, registered := f.state.Image.Broker(broker); registered {
		if err := o.f.maintenance.Unregister(ctx, broker); err != nil {
			return "unregistering it failed: " + lasting(err), nil
		}
	}
	if isLive(pod) {
		err = o.deleteLivingPod(ctx, f, verdict, pod, hwv1alpha1.EventNodeRetired, fmt.Sprintf("broker %d has no replicas and is no longer in the spec", id))
	}
	return "stopping its pod", err
}

// needsPod is false for a surplus broker that has nothing left to hand over.
func (o *operator) needsPod(id int32) bool {
	if !o.f.confirmed() {
		d := disruptionOf(o.f.ops.disruptions, id)
		return d == nil || d.Reason != hwv1alpha1.DisruptionScaleDown || !slices.Contains(o.f.surplus, id)
	}
	return !slices.Contains(o.scaleDown.removable, id) || len(o.view.Hosted(ident.NodeID(id))) > 0 || slices.Contains(idsOf(o.f.state.Voters), id)
}
