package user

import (
	"cmp"
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// unenforceable returns the ACLs of u that the cluster would not enforce, and describes the first. This cannot be left to
// the controller: it would create the login grant without the denial next to it.
func unenforceable(have stored, u *hwv1alpha1.User) (found []rule, first error) {
	want := wantedRules(u)
	for _, r := range slices.Concat(want.denies, want.allows) {
		e := r.entry(u.Principal())
		if err := access.CheckEnforceable(&e, have.hostRanges); err != nil {
			found = append(found, r)
			first = cmp.Or(first, fmt.Errorf("spec.acls: %s cannot be enforced: %w", access.ACLSummary(&e), err))
		}
	}
	return found, first
}

// checkACLsApply rejects the first ACLs of a User whose cluster ignores them. One that has had ACLs since they were
// enforced, or since an earlier release, stays accepted, also if it is renamed.
func (o *observed) checkACLsApply(u *hwv1alpha1.User) rejection {
	held := o.stored.heldBy(u) || slices.ContainsFunc(o.deleted, o.stored.heldBy)
	if !o.reachable() || len(u.Spec.ACLs) == 0 || held && len(o.stored.allows)+len(o.stored.denies) > 0 {
		return rejection{}
	}
	if o.set.EffectiveAuthorization().Mode != hwv1alpha1.AuthorizationDisabled {
		return o.checkTokenGroup(u)
	}
	return reject(hwv1alpha1.ReasonRefused, "ReplicaSet %s ignores ACLs, so this User could do everything; "+
		"set its spec.authorization.mode to Enforce or Audit, or remove spec.acls", o.set.Name)
}

// planHold is planApply for a User with unenforceable ACLs. The principal gains no permission and loses no denial. It
// gains the enforceable denials, and loses the permissions that the spec withdraws, except for one whose host is to
// become an unenforceable one.
func planHold(have stored, u *hwv1alpha1.User, verify verifier) plan {
	waiting, _ := unenforceable(have, u)
	want := wantedRules(u)
	withdrawn := slices.DeleteFunc(without(have.allows, want.allows), func(old rule) bool {
		return slices.ContainsFunc(waiting, func(r rule) bool {
			r.host = old.host
			return r == old
		})
	})
	want.allows = without(have.allows, withdrawn)
	want.denies = slices.Concat(have.denies, without(want.denies, waiting))
	return planPartly(have, want, u, verify)
}
