package topic

import (
	"context"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

func (o observed) grant() tenancy.Grant {
	grant, _ := tenancy.For(o.set, o.t.Namespace)
	return grant
}

// outsideGrant returns why a tenant's Topic may neither change nor delete its Kafka topic, or nil.
func (o observed) outsideGrant() error {
	if !tenancy.IsTenant(o.t) {
		return nil
	}
	return o.grant().CheckTopic(o.state.Image, o.t, o.desired().Configs)
}

// judgeLimits rejects a valid spec that exceeds its tenant's limits.
func (o observed) judgeLimits() rejection {
	err := o.outsideGrant()
	if err == nil && o.state.Image != nil {
		err = o.grant().CheckGrowth(o.state.Image, o.t.EffectiveTopic(), o.t.Spec.Partitions-o.count())
	}
	if err != nil {
		return reject(hwv1alpha1.ReasonOutsideGrant, "%v", err)
	}
	return rejection{}
}

// observeOtherNamespace reads from the API server what competes for the Kafka topic across namespaces: the ReplicaSet's
// own objects for a tenant's Topic, and otherwise the Topic of a tenant.
func (r *Reconciler) observeOtherNamespace(ctx context.Context, o *observed) (err error) {
	key, name := o.t.ReplicaSetKey(), o.t.EffectiveTopic()
	switch {
	case o.grant().CheckTopicName(name) != nil:
		return nil
	case !tenancy.IsTenant(o.t):
		o.successor, err = tenants.Successor(ctx, r.Live, o.set, name)
		return err
	}
	topics, err := caches.LiveTopicsOf(ctx, r.Live, key, name)
	if err != nil {
		return err
	}
	partitions, err := caches.LivePartitionsOfTopic(ctx, r.Live, key, name)
	o.outranked = len(topics) > 0 || tenancy.AnyOutranks(partitions)
	return err
}

// needsFinalizer is false for a Topic without a grant, so that its namespace can be deleted even if the operator no longer
// watches it.
func (r *Reconciler) needsFinalizer(ctx context.Context, t *hwv1alpha1.Topic) bool {
	if !tenancy.IsTenant(t) {
		return true
	}
	set, err := tenants.ReplicaSet(ctx, r.Client, t)
	return set != nil || err != nil
}
