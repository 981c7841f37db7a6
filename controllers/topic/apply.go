package topic

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/internal/topicadmin"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/topicplan"
)

// apply sends the config change, and the reassignments of the partitions that are not pinned.
func (r *Reconciler) apply(ctx context.Context, connection cluster.Connection, o observed) (topicadmin.Outcome, error) {
	if !o.manages(o.t.Status.TopicID) || !o.reachable() || !o.applicable() {
		return topicadmin.Outcome{}, nil
	}
	d := o.desired()
	for index := range min(d.Partitions, o.count()) {
		if !o.pinned(index) {
			d.Indexes = append(d.Indexes, index)
		}
	}
	d.Partitions = 0 // The count is applied separately, because it can be rejected on its own.
	requests := topicplan.Plan(d, o.state.Image, topicadmin.MayHold(ctx, r.Client, o.set))
	if len(requests) == 0 {
		return topicadmin.Outcome{}, nil
	}
	// An orphaned Partition enforces its own spec, and would undo a change that it has not received.
	for _, p := range o.children {
		if p.DeletionTimestamp.IsZero() && !inStep(o.t, p) {
			return topicadmin.Outcome{Unknown: true, Again: afterRequest}, nil
		}
	}
	// Both kinds of request can delete data, so they must not follow an outdated spec or grant.
	var latest hwv1alpha1.Topic
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(o.t), &latest); client.IgnoreNotFound(err) != nil {
		return topicadmin.Outcome{}, fmt.Errorf("read Topic %s: %w", o.t.Name, err)
	}
	current, err := tenants.GrantIsCurrent(ctx, r.Live, o.t, o.set)
	if err != nil || !current || latest.UID != o.t.UID || latest.Generation != o.t.Generation {
		return topicadmin.Outcome{Unknown: true, Again: afterRequest}, err
	}
	// The events come first: once the drift is reverted, nothing shows that there was any.
	if err := r.Events.Write(ctx, hwv1alpha1.KindTopic, o.t, o.driftEvents(requests)...); err != nil {
		return topicadmin.Outcome{}, err
	}
	return topicadmin.Send(ctx, connection.Admin(), d.Name, requests...), nil
}

// driftEvents reports the requests that revert another client's change: the stored status shows that the spec was in force.
func (o observed) driftEvents(requests []topicplan.Request) (events []report.Event) {
	stored := &o.t.Status
	if stored.AsOf == nil || stored.ObservedGeneration != o.t.Generation || !meta.IsStatusConditionTrue(stored.Conditions, hwv1alpha1.TopicAccepted) {
		return nil
	}
	var moved []int32
	for _, request := range requests {
		if request.Move != nil {
			moved = append(moved, request.Move.Index)
		} else if request.Alter != nil {
			if text := topicplan.ConfigDrift(stored.Config, topicplan.CommittedConfigs(o.state.Image, o.t.EffectiveTopic()), request.Alter); text != "" {
				events = append(events, topicplan.DriftEvent(stored.TopicID, stored.AsOf, text))
			}
		}
	}
	if len(moved) > 0 && stored.ReplicationFactor == o.t.EffectiveReplicationFactor() && meta.IsStatusConditionFalse(stored.Conditions, hwv1alpha1.TopicReassigning) {
		events = append(events, topicplan.DriftEvent(stored.TopicID, stored.AsOf,
			fmt.Sprintf("reassigning partitions whose number of replicas contradicts the spec: %s; change replicationFactor instead", brokerlist.Text(moved))))
	}
	return events
}

// configState returns the state of the configs and the holds, for a status with the origin and the topic ID of claim.
func (o observed) configState(claim *hwv1alpha1.TopicStatus) topicplan.ConfigState {
	stored, d := &o.t.Status, o.desired()
	config := topicplan.ConfigState{ManagedKeys: d.Owner.ManagedKeys}
	switch {
	case !o.manages(claim.TopicID):
	case o.state.Image == nil:
		config.Committed = stored.Config
		accepted := meta.FindStatusCondition(stored.Conditions, hwv1alpha1.TopicAccepted)
		config.Pending = accepted == nil || accepted.Status != metav1.ConditionTrue || accepted.ObservedGeneration != o.t.Generation
		if accepted != nil && accepted.Reason == hwv1alpha1.ReasonOmissionHeld {
			config.Held = accepted.Message
		}
	case !o.applicable():
		config.Committed = topicplan.CommittedConfigs(o.state.Image, d.Name)
	default:
		d.Owner.Origin, d.Owner.ManagedKeys = claim.Origin, topicplan.ManagedKeys(d.Owner.ManagedKeys, claim.Origin, stored.TopicID == "")
		config = d.ConfigState(o.state.Image)
		config.Held = topicplan.Sentences(omission.Message(o.heldFactor), config.Held)
		if deletionRequested(o.t) && !mayDelete(o.t, claim.Origin, claim.TopicID) {
			config.Held = topicplan.Sentences(config.Held, topicplan.UnconfirmedText("hwt", o.t.Namespace, o.t.Name, claim.TopicID))
		}
	}
	return config
}

// importsManagedKeys reports whether a release before 0.4.0 wrote the status. Those recorded the managed configs only on
// index 0.
func (o observed) importsManagedKeys() bool { return o.t.Status.PartitionObjects == "" }

// importManagedKeys completes such a status in memory.
func (o observed) importManagedKeys() {
	stored := &o.t.Status
	if first := o.child(0); o.importsManagedKeys() && first != nil && first.Status.TopicID == stored.TopicID {
		stored.ManagedConfigKeys = first.Status.ManagedConfigKeys
	}
}
