package partition

import (
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// replicaStatus returns a replica's state and, if it is out of sync, why it left. Later events do not change the reason:
// a follower that lagged and was fenced afterwards left because it lagged.
func replicaStatus(f facts, partition *metadata.Partition, id ident.NodeID) hwv1alpha1.ReplicaStatus {
	next := hwv1alpha1.ReplicaStatus{ID: int32(id), State: hwv1alpha1.ReplicaInSync, Since: f.now}
	broker, registered := f.state.Image.Broker(id)
	switch inISR := slices.Contains(partition.ISR, id); {
	case inISR && slices.Contains(partition.Removing, id):
		next.State = hwv1alpha1.ReplicaRemoving
	case !inISR && slices.Contains(partition.Adding, id):
		next.State = hwv1alpha1.ReplicaAdding
	case !inISR:
		next.State = hwv1alpha1.ReplicaCatchingUp
		if !registered || !broker.Active() {
			next.State = hwv1alpha1.ReplicaOffline
		}
	}
	before, exit := replicaOf(f.p.Status.Replicas, next.ID), f.lastExit(partition, next.ID)
	if before != nil && before.State == next.State && !f.unreported(exit) {
		next.Since = before.Since
	}
	next.Damage = damageOf(f, partition, id, before)
	if inSync(next.State) || next.State == hwv1alpha1.ReplicaAdding {
		return next
	}
	_, dirOffline := f.told.LogDirOffline(f.state.Image, id)
	after := int32(-1)
	if before != nil {
		left := inSync(before.State) || f.unreported(exit) // It may have rejoined and left again.
		// The quorum fences a node that has lost its directory, and the node may report that later.
		told := before.Reason != "" && (before.Reason != hwv1alpha1.ReasonNodeFenced || !dirOffline)
		if !left && told {
			next.Reason, next.LagOffsets, next.LagMillis = before.Reason, before.LagOffsets, before.LagMillis
			return next
		}
		after = f.leftAfter
		if left && f.p.Status.PartitionEpoch != nil {
			after = *f.p.Status.PartitionEpoch
		}
	}
	known := exit.PartitionEpoch > 0 // Otherwise the cause is inferred from the current state.
	if exit.Corrupt || !known && next.Damage != nil {
		next.Reason = hwv1alpha1.ReasonReplicaDamaged
		return next
	}
	if fact, found := f.told.Shrink(f.key(), id, after, partition.PartitionEpoch); found {
		setLag(&next, fact)
		return next
	}
	switch {
	case dirOffline:
		next.Reason = hwv1alpha1.ReasonLogDirOffline
	case known:
		next.Reason = exitReason(exit)
	case registered && (broker.InControlledShutdown || f.restartedUnobserved(broker, before)):
		next.Reason = hwv1alpha1.ReasonNodeShuttingDown // A controlled shutdown ends with fencing.
	case !registered || broker.Fenced:
		next.Reason = hwv1alpha1.ReasonNodeFenced
	}
	return next
}

func setLag(r *hwv1alpha1.ReplicaStatus, fact nodeapi.Fact) {
	r.Reason, r.LagOffsets = hwv1alpha1.ReasonLagTimeExceeded, &fact.LagOffsets
	if fact.LagMillis >= 0 {
		r.LagMillis = &fact.LagMillis
	}
}

// restartedUnobserved reports whether the pod of an in-sync replica was deleted and its broker has registered again since
// the stored status. The new registration has replaced the one that showed whether the broker shut down or crashed.
func (f facts) restartedUnobserved(broker *metadata.Broker, r *hwv1alpha1.ReplicaStatus) bool {
	stored := f.p.Status.AsOf
	return stored != nil && broker.Epoch > stored.Offset && r != nil && inSync(r.State) && slices.Contains(f.restarting, r.ID) &&
		!slices.ContainsFunc(f.disruptions, func(d hwv1alpha1.Disruption) bool { return d.NodeID == r.ID && d.StartedAt.Before(&r.Since) })
}

// inSync reports whether a replica in this state is in the ISR.
func inSync(state hwv1alpha1.ReplicaState) bool {
	return state == hwv1alpha1.ReplicaInSync || state == hwv1alpha1.ReplicaRemoving
}

// exitReason is empty if the metadata does not show the cause, as for lag.
func exitReason(exit metadata.ISRExit) string {
	switch {
	case exit.Corrupt:
		return hwv1alpha1.ReasonReplicaDamaged
	case exit.InControlledShutdown:
		return hwv1alpha1.ReasonNodeShuttingDown
	case exit.Fenced:
		return hwv1alpha1.ReasonNodeFenced
	}
	return ""
}

// lastExit returns a replica's latest exit from the ISR, or the zero value if the operator has not read it.
func (f facts) lastExit(partition *metadata.Partition, id int32) metadata.ISRExit {
	for _, exit := range f.state.Exits.Until(f.key(), partition.PartitionEpoch) {
		if int32(exit.Replica) == id {
			return exit
		}
	}
	return metadata.ISRExit{}
}

// unreported reports whether an exit is newer than the stored status.
func (f facts) unreported(exit metadata.ISRExit) bool {
	stored := f.p.Status.PartitionEpoch
	return stored != nil && exit.PartitionEpoch > *stored
}
