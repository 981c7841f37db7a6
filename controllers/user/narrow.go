package user

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// narrow removes the access that a tenant's principal has beyond its grant. Applying the User does that too, but only
// after writes to the tenant's namespace, which the tenant can make fail.
func (r *Reconciler) narrow(ctx context.Context, o *observed) error {
	accepted := slices.Concat(o.users, o.deleted)
	i := slices.IndexFunc(accepted, func(u *hwv1alpha1.User) bool { return tenancy.IsTenant(u) && o.stored.heldIn(u.Namespace) })
	if i < 0 || !o.reachable() || o.outdated { // An outdated state is reconciled again anyway.
		return nil
	}
	namespace, key := accepted[i].Namespace, o.stored.position
	grant, _ := o.grantOf(namespace)
	sent, err := o.converge(ctx, "", func(have stored) plan { return planNarrow(have, grant) })
	if err != nil || len(sent) == 0 {
		return err
	}
	return r.events.Write(ctx, hwv1alpha1.KindReplicaSet, o.set.Object(), report.Event{
		Reason: hwv1alpha1.EventAccessRevoked, Key: key,
		Message: fmt.Sprintf("ended the access of %s beyond the grant of namespace %s: %s", o.principal, namespace, sent),
	})
}

// planNarrow returns the steps that bring the stored ACLs and quotas within a grant that allows Users.
func planNarrow(have stored, grant tenancy.Grant) (p plan) {
	kept := slices.DeleteFunc(slices.Clone(have.allows), func(r rule) bool {
		resource := hwv1alpha1.ACLResource{Type: keyOf(resourceTypes, kmsg.ACLResourceType(r.resourceType)), Name: r.name}
		if r.patternType == int8(kmsg.ACLResourcePatternTypePrefixed) {
			resource.PatternType = hwv1alpha1.PatternPrefixed
		}
		return !grant.Allows(resource, keyOf(operations, kmsg.ACLOperation(r.operation)))
	})
	p.withdraw(have, kept, have.hostNotes(kept))
	atLimits, _ := grant.Confine(&hwv1alpha1.User{}, nil)
	quotas := quotasOf(atLimits.Spec.Quotas)
	for key, limit := range quotas {
		if value, set := have.quotas[key]; set {
			quotas[key] = min(value, limit)
		}
	}
	p.alterQuotas(have, quotas)
	return p
}

// keyOf returns the key that has a value, or the zero key.
func keyOf[K, V comparable](m map[K]V, value V) (none K) {
	for key, v := range m {
		if v == value {
			return key
		}
	}
	return none
}
