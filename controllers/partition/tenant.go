package partition

import (
	"context"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// admit returns p's ReplicaSet, which must not be modified. It is nil if there is none, or if the verdict denies a tenant's
// Partition; nothing of the cluster is then read or changed for p.
func (r *Reconciler) admit(ctx context.Context, p *hwv1alpha1.Partition) (*resolved.ReplicaSet, verdict, error) {
	set, err := tenants.ReplicaSet(ctx, r.Client, p)
	if set == nil || !tenancy.IsTenant(p) {
		return set, verdict{}, err
	}
	grant, _ := tenancy.For(set, p.Namespace)
	if err := grant.CheckTopicName(p.EffectiveTopic()); err != nil {
		return nil, deny(hwv1alpha1.ReasonOutsideGrant, "%v", err), nil
	}
	// Only a Topic may create or delete a tenant's topic.
	if p.OwningTopic() == nil && !p.IsView() || !p.DeletionTimestamp.IsZero() {
		return nil, deny(hwv1alpha1.ReasonOutsideGrant, "a standalone Partition must be in its ReplicaSet's namespace: delete it, and create a Topic"), nil
	}
	if outranked, err := tenants.Outranked(ctx, r.Client, p.ReplicaSetKey(), p.EffectiveTopic()); err != nil || outranked {
		return nil, deny(hwv1alpha1.ReasonAlreadyClaimed, "%s", tenants.OutrankedText(p.EffectiveTopic())), err
	}
	return set, verdict{}, nil
}
