package user

import (
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
)

// withHeldACLs returns u with the omitted fields of its ACLs that stay in force, and the message that names them. A User
// that does not hold the principal yet has omitted nothing.
func withHeldACLs(have stored, u *hwv1alpha1.User) (_ *hwv1alpha1.User, held string) {
	if !have.heldBy(u) {
		return u, ""
	}
	hosts := map[rule][]string{}
	for _, r := range slices.Concat(have.allows, have.denies) {
		host := r.host
		r.host = ""
		hosts[r] = append(hosts[r], host)
	}
	inForce := *u
	var omitted []omission.Held
	inForce.Spec.ACLs, omitted = omission.ACLs(u.Spec.ACLs, func(specified hwv1alpha1.ACLRule, operation hwv1alpha1.ACLOperation) []string {
		r := ruleOf(entryOf(specified, operation))
		r.host = ""
		return slices.Sorted(slices.Values(hosts[r]))
	})
	return &inForce, omission.Message(omitted)
}
