package topicplan

import (
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Replicas returns the state of each replica, in the order of the assignment.
func (o Observed) Replicas() (replicas []hwv1alpha1.ReplicaStatus) {
	for _, id := range o.Partition.Replicas {
		replicas = append(replicas, replicaStatus(o, id))
	}
	return replicas
}

// replicaStatus returns a replica's state and, if it is out of sync, why it left. Later events do not change the reason:
// a follower that lagged and was fenced afterwards left because it lagged.
func replicaStatus(o Observed, id ident.NodeID) hwv1alpha1.ReplicaStatus {
	next := hwv1alpha1.ReplicaStatus{ID: int32(id), State: hwv1alpha1.ReplicaInSync, Since: o.Now}
	broker, registered := o.State.Image.Broker(id)
	switch inISR := slices.Contains(o.Partition.ISR, id); {
	case inISR && slices.Contains(o.Partition.Removing, id):
		next.State = hwv1alpha1.ReplicaRemoving
	case !inISR && slices.Contains(o.Partition.Adding, id):
		next.State = hwv1alpha1.ReplicaAdding
	case !inISR:
		next.State = hwv1alpha1.ReplicaCatchingUp
		if !registered || !broker.Active() {
			next.State = hwv1alpha1.ReplicaOffline
		}
	}
	before, exit := ReplicaOf(o.Previous.Replicas, next.ID), o.LastExit(next.ID)
	if before != nil && before.State == next.State && !o.Unreported(exit) {
		next.Since = before.Since
	}
	next.Damage = damageOf(o, id, before)
	if InSync(next.State) || next.State == hwv1alpha1.ReplicaAdding {
		return next
	}
	_, dirOffline := o.Reports.LogDirOffline(o.State.Image, id)
	after := int32(-1)
	if before != nil {
		left := InSync(before.State) || o.Unreported(exit) // It may have rejoined and left again.
		// The quorum fences a node that has lost its directory, and the node may report that later.
		told := before.Reason != "" && (before.Reason != hwv1alpha1.ReasonNodeFenced || !dirOffline)
		if !left && told {
			next.Reason, next.LagOffsets, next.LagMillis = before.Reason, before.LagOffsets, before.LagMillis
			return next
		}
		after = o.LeftAfter
		if left && o.Previous.PartitionEpoch != nil {
			after = *o.Previous.PartitionEpoch
		}
	}
	known := exit.PartitionEpoch > 0 // Otherwise the cause is inferred from the current state.
	if exit.Corrupt || !known && next.Damage != nil {
		next.Reason = hwv1alpha1.ReasonReplicaDamaged
		return next
	}
	if fact, found := o.Reports.Shrink(o.key(), id, after, o.Partition.PartitionEpoch); found {
		SetLag(&next, fact)
		return next
	}
	switch {
	case dirOffline:
		next.Reason = hwv1alpha1.ReasonLogDirOffline
	case known:
		next.Reason = ExitReason(exit)
	case registered && (broker.InControlledShutdown || o.restartedUnobserved(broker, before)):
		next.Reason = hwv1alpha1.ReasonNodeShuttingDown // A controlled shutdown ends with fencing.
	case !registered || broker.Fenced:
		next.Reason = hwv1alpha1.ReasonNodeFenced
	}
	return next
}

// SetLag records that a replica left the ISR because it lagged.
func SetLag(r *hwv1alpha1.ReplicaStatus, fact nodeapi.Fact) {
	r.Reason, r.LagOffsets = hwv1alpha1.ReasonLagTimeExceeded, &fact.LagOffsets
	if fact.LagMillis >= 0 {
		r.LagMillis = &fact.LagMillis
	}
}

// restartedUnobserved reports whether the pod of an in-sync replica was deleted and its broker has registered again since
// the stored status. The new registration has replaced the one that showed whether the broker shut down or crashed.
func (o Observed) restartedUnobserved(broker *metadata.Broker, r *hwv1alpha1.ReplicaStatus) bool {
	stored := o.Previous.AsOf
	return stored != nil && broker.Epoch > stored.Offset && r != nil && InSync(r.State) && slices.Contains(o.Restarting, r.ID) &&
		!slices.ContainsFunc(o.Disruptions, func(d hwv1alpha1.Disruption) bool { return d.NodeID == r.ID && d.StartedAt.Before(&r.Since) })
}

// InSync reports whether a replica in this state is in the ISR.
func InSync(state hwv1alpha1.ReplicaState) bool {
	return state == hwv1alpha1.ReplicaInSync || state == hwv1alpha1.ReplicaRemoving
}

// ExitReason is empty if the metadata does not show the cause, as for lag.
func ExitReason(exit metadata.ISRExit) string {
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

// LastExit returns a replica's latest exit from the ISR, or the zero value if the operator has not read it.
func (o Observed) LastExit(id int32) metadata.ISRExit {
	for _, exit := range o.State.Exits.Until(o.key(), o.Partition.PartitionEpoch) {
		if int32(exit.Replica) == id {
			return exit
		}
	}
	return metadata.ISRExit{}
}

// Unreported reports whether an exit is newer than the stored status.
func (o Observed) Unreported(exit metadata.ISRExit) bool {
	stored := o.Previous.PartitionEpoch
	return stored != nil && exit.PartitionEpoch > *stored
}

// ReplicaOf returns the replica on a broker, or nil.
func ReplicaOf(replicas []hwv1alpha1.ReplicaStatus, id int32) *hwv1alpha1.ReplicaStatus {
	for i := range replicas {
		if replicas[i].ID == id {
			return &replicas[i]
		}
	}
	return nil
}
