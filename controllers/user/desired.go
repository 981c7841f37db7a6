package user

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// desired is the access that a User's principal is to have. Plans accept only this, never a spec.
type desired struct {
	rules
	kind   hwv1alpha1.UserAuthenticationType
	quotas map[string]float64
	// held describes the omitted fields that stay in force.
	held string
	// rejected is why the rules only narrow the present ones.
	rejected rejection
}

// resolveAccess confines a spec to its grant, and holds the omissions that would widen the principal's access. If the
// spec exceeds the grant or cannot be enforced, it still narrows: the principal gains its denials and loses the
// permissions that it does not list, but gains no permission and loses no denial.
func resolveAccess(have stored, u *hwv1alpha1.User, grant tenancy.Grant) desired {
	confined, violation := grant.Confine(u, specOf(have.denies))
	acls, held := heldACLs(have, confined.Spec.ACLs)
	want := desired{
		rules: rulesOf(holderOf(u), acls), kind: u.Spec.Authentication.Type, quotas: quotasOf(confined.Spec.Quotas), held: omission.Message(held),
	}
	var unenforceable error
	for _, r := range slices.Concat(want.denies, want.allows) {
		unenforceable = cmp.Or(unenforceable, r.checkEnforceable(have, u.Principal()))
	}
	if violation == nil && unenforceable == nil {
		return want
	}
	added, omitted := addedDenials(have, u, want.denies, math.MaxInt)
	want.allows, want.denies = without(have.allows, without(have.allows, want.allows)), slices.Concat(have.denies, added)
	switch {
	case violation == nil:
		want.rejected = reject(hwv1alpha1.ReasonRefused, "spec.acls: %v", unenforceable)
	case omitted == nil:
		want.rejected = reject(hwv1alpha1.ReasonOutsideGrant, "%v", violation)
	default:
		want.rejected = reject(hwv1alpha1.ReasonOutsideGrant, "%v; %v", violation, omitted)
	}
	return want
}

// checkEnforceable cannot be left to the controller: it would create the login grant without the denial next to it.
func (r rule) checkEnforceable(have stored, principal string) error {
	e := r.entry(principal)
	if err := access.CheckEnforceable(&e, have.hostRanges); err != nil {
		return fmt.Errorf("%s cannot be enforced: %w", access.ACLSummary(&e), err)
	}
	return nil
}

// addedDenials returns at most room of the denials that a rejected User adds, and describes any that it leaves out. A
// tenant's are also limited for each principal, because they accumulate until the spec is accepted.
func addedDenials(have stored, u *hwv1alpha1.User, denies []rule, room int) (added []rule, omitted error) {
	if tenancy.IsTenant(u) {
		room = min(room, hwv1alpha1.MaxTenantACLs-len(have.denies))
	}
	wanted := without(denies, have.denies)
	for _, r := range wanted {
		err := r.checkEnforceable(have, u.Principal())
		if err == nil && len(added) >= room {
			err = fmt.Errorf("%s exceeds the tenant's limit of denials", access.ACLSummary(new(r.entry(u.Principal()))))
		}
		if omitted = cmp.Or(omitted, err); err == nil {
			added = append(added, r)
		}
	}
	if omitted != nil {
		omitted = fmt.Errorf("%d of its Deny ACLs cannot be enforced, starting with: %w", len(wanted)-len(added), omitted)
	}
	return added, omitted
}

// checkACLsApply returns an error if a User's ACLs can have no effect. The operator's admin User is meant to do everything.
func (o *observed) checkACLsApply(u *hwv1alpha1.User) error {
	switch {
	case len(u.Spec.ACLs) == 0, specs.IsOwner(o.set, u):
		return nil
	case o.set.EffectiveAuthorization().Mode == hwv1alpha1.AuthorizationDisabled:
		return fmt.Errorf("ReplicaSet %s ignores ACLs, so this User could do everything; "+
			"set its spec.authorization.mode to Enforce or Audit, or remove spec.acls", o.set.Name)
	}
	return o.checkTokenGroup(u)
}
