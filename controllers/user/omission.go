package user

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
)

// withHeldACLs returns u with the omitted fields of its ACLs that stay in force, and the message that names them. It
// compares with the principal's committed ACLs, so it also covers a new User, but not an Allow that has been removed.
func withHeldACLs(have stored, u *hwv1alpha1.User) (_ *hwv1alpha1.User, held string) {
	inForce := *u
	var omitted []omission.Held
	if u.Spec.ACLs == nil {
		var denials []hwv1alpha1.ACLRule
		for _, r := range have.denies {
			if denial, ok := denialOf(r); ok {
				denials = append(denials, denial)
			}
		}
		inForce.Spec.ACLs, omitted = omission.Denials(denials)
		return &inForce, omission.Message(omitted)
	}
	hosts := map[rule][]string{}
	for _, r := range slices.Concat(have.allows, have.denies) {
		host := r.host
		r.host = ""
		hosts[r] = append(hosts[r], host)
	}
	inForce.Spec.ACLs, omitted = omission.ACLs(u.Spec.ACLs, func(specified hwv1alpha1.ACLRule, operation hwv1alpha1.ACLOperation) []string {
		r := ruleOf(entryOf(specified, operation))
		r.host = ""
		return slices.Sorted(slices.Values(hosts[r]))
	})
	return &inForce, omission.Message(omitted)
}

// denialOf is the inverse of entryOf for a denial. It returns false for one that no spec can express.
func denialOf(r rule) (hwv1alpha1.ACLRule, bool) {
	resource := keyOf(resourceTypes, kmsg.ACLResourceType(r.resourceType))
	operation := keyOf(operations, kmsg.ACLOperation(r.operation))
	denial := hwv1alpha1.ACLRule{
		Resource:   hwv1alpha1.ACLResource{Type: resource, Name: r.name},
		Operations: []hwv1alpha1.ACLOperation{operation}, Permission: hwv1alpha1.PermissionDeny, Host: r.host,
	}
	if r.patternType == int8(kmsg.ACLResourcePatternTypePrefixed) {
		denial.Resource.PatternType = hwv1alpha1.PatternPrefixed
	}
	return denial, resource != "" && operation != ""
}
