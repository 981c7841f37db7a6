package topic

import (
	"cmp"
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/partition"
	"github.com/highwater-io/highwater/controllers/specs"
)

// standIns returns those of the Kafka topic that a status claims. It is nil if there is no such topic, or the Topic may
// not report its state.
func (o observed) standIns(claim *hwv1alpha1.TopicStatus) *partition.StandIns {
	if claim.TopicID == "" || o.set == nil || o.outranked || o.blocked || o.vanished() ||
		o.grant().CheckTopicName(o.t.EffectiveTopic()) != nil {
		return nil
	}
	t := *o.t
	t.Status.Origin, t.Status.TopicID = claim.Origin, claim.TopicID
	t.Status.ManagedConfigKeys = o.managedKeys(claim.Origin)
	return partition.NewStandIns(&t, o.set, o.state, o.facts, o.now)
}

func (o observed) managedKeys(origin hwv1alpha1.Origin) []string {
	stored := &o.t.Status
	return partition.ManagedKeys(stored.ManagedConfigKeys, origin, stored.TopicID == "" || stored.ObservedGeneration != o.t.Generation)
}

// resolveFactor sets an omitted replication factor in memory. While the default or the partitions are unknown, the stored
// one stays.
func (o *observed) resolveFactor() {
	t := o.t
	if t.Spec.ReplicationFactor != nil {
		return
	}
	t.Spec.ReplicationFactor = new(t.Status.ReplicationFactor)
	if o.set == nil || o.state.Image == nil && t.Status.ReplicationFactor > 0 {
		return
	}
	byDefault, existing := o.grant().DefaultReplicationFactor(specs.ReplicationFactor(o.set)), int32(0)
	if topic := o.kafkaTopic(); topic != nil && !o.vanished() {
		for _, p := range topic.Partitions() {
			replicas := int32(len(p.Target()))
			existing = min(cmp.Or(existing, replicas), replicas)
		}
	}
	*t.Spec.ReplicationFactor, o.heldFactor = omission.TopicFactor(byDefault, existing)
}

// applicable reports whether the settings of the spec apply. A rejected partition count does not affect them.
func (o observed) applicable() bool {
	_, invalid := partition.TopicConfigs(o.t)
	return invalid == nil && o.outsideGrant() == nil
}

// apply sends the config change, and the reassignments of the partitions that are not pinned.
func (r *Reconciler) apply(ctx context.Context, connection cluster.Connection, o observed) (partition.Result, error) {
	standIns := o.standIns(&o.t.Status)
	if standIns == nil || !o.reachable() || !o.applicable() {
		return partition.Result{}, nil
	}
	var indexes []int32
	for index := range min(o.t.Spec.Partitions, o.count()) {
		if !o.pinned(index) {
			indexes = append(indexes, index)
		}
	}
	requests := standIns.Plan(ctx, r.Client, indexes)
	if requests.Empty() {
		return partition.Result{}, nil
	}
	// An orphaned Partition enforces its own spec, and would undo a change that it has not received.
	for _, p := range o.children {
		if p.DeletionTimestamp.IsZero() && !inStep(o.t, p) {
			return partition.Result{Unanswered: true, Again: afterRequest}, nil
		}
	}
	// Both kinds of request can delete data, so they must not follow an outdated spec or grant.
	var latest hwv1alpha1.Topic
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(o.t), &latest); client.IgnoreNotFound(err) != nil {
		return partition.Result{}, fmt.Errorf("read Topic %s: %w", o.t.Name, err)
	}
	current, err := tenants.GrantIsCurrent(ctx, r.Live, o.t, o.set)
	if err != nil || !current || latest.UID != o.t.UID || latest.Generation != o.t.Generation {
		return partition.Result{Unanswered: true, Again: afterRequest}, err
	}
	// The events come first: once the drift is reverted, nothing shows that there was any.
	if err := r.Events.Write(ctx, hwv1alpha1.KindTopic, o.t, requests.Events...); err != nil {
		return partition.Result{}, err
	}
	return requests.Send(ctx, connection.Admin()), nil
}

// configStatus returns the state of the configs. standIns may be nil.
func (o observed) configStatus(standIns *partition.StandIns, origin hwv1alpha1.Origin) partition.ConfigStatus {
	stored := &o.t.Status
	config := partition.ConfigStatus{ManagedKeys: o.managedKeys(stored.Origin)}
	switch {
	case standIns == nil:
	case o.state.Image == nil:
		config.Committed = stored.Config
		accepted := meta.FindStatusCondition(stored.Conditions, hwv1alpha1.TopicAccepted)
		config.Pending = accepted == nil || accepted.Status != metav1.ConditionTrue || accepted.ObservedGeneration != o.t.Generation
		if accepted != nil && accepted.Reason == hwv1alpha1.ReasonOmissionHeld {
			config.Held = accepted.Message
		}
	default:
		config = standIns.Config(o.applicable())
		config.Held = partition.Sentences(omission.Message(o.heldFactor), config.Held)
		if id := o.kafkaTopic().ID.String(); deletionRequested(o.t) && !mayDelete(o.t, origin, id) {
			config.Held = partition.Sentences(config.Held, partition.UnconfirmedText("hwt", o.t.Namespace, o.t.Name, id))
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
