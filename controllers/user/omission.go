package user

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// ACLChange is the effect of a User's spec on the ACLs of its principal. Each rule has one operation.
type ACLChange struct {
	Before, After []hwv1alpha1.ACLRule
	// Held describes the omitted fields that stay in force.
	Held string
}

// PreviewACLs returns what the reconciler would do with the ACLs of an accepted User. Without an image, it assumes that
// the principal has the ACLs of previous, which is nil for a new principal.
func PreviewACLs(image *metadata.Image, previous, u *hwv1alpha1.User) ACLChange {
	var have stored
	if image != nil {
		have = readStored(image, u.Principal())
	} else if previous != nil {
		have.rules = rulesOf(holderOf(previous), previous.Spec.ACLs)
	}
	acls, held := heldACLs(have, u.Spec.ACLs)
	want := rulesOf(holderOf(u), acls)
	return ACLChange{Before: specOf(slices.Concat(have.allows, have.denies)), After: specOf(slices.Concat(want.allows, want.denies)), Held: omission.Message(held)}
}

// heldACLs returns a spec's ACLs with the omitted fields that stay in force. It compares with the principal's committed
// ACLs and host notes, so it also covers a new User.
func heldACLs(have stored, specified []hwv1alpha1.ACLRule) ([]hwv1alpha1.ACLRule, []omission.Held) {
	if specified == nil {
		return omission.Denials(specOf(have.denies))
	}
	var withdrawn []rule
	for _, note := range have.hostNotes(have.allows) {
		allow, _ := access.NotedAllow(new(note.entry("")))
		withdrawn = append(withdrawn, ruleOf(&allow))
	}
	return omission.ACLs(specified, hostsIn(slices.Concat(have.allows, have.denies)), hostsIn(withdrawn))
}

func hostsIn(rules []rule) omission.Hosts {
	hosts := map[rule][]string{}
	for _, r := range rules {
		host := r.host
		r.host = ""
		hosts[r] = append(hosts[r], host)
	}
	return func(specified hwv1alpha1.ACLRule, operation hwv1alpha1.ACLOperation) []string {
		r := ruleOf(entryOf(specified, operation))
		r.host = ""
		return slices.Sorted(slices.Values(hosts[r]))
	}
}

// specOf is the inverse of entryOf. It sorts the rules, and omits those that no spec can express.
func specOf(rules []rule) (all []hwv1alpha1.ACLRule) {
	order := func(a, b rule) int {
		return cmp.Or(cmp.Compare(a.resourceType, b.resourceType), cmp.Compare(a.name, b.name), cmp.Compare(a.patternType, b.patternType),
			cmp.Compare(a.operation, b.operation), cmp.Compare(a.host, b.host))
	}
	for _, r := range slices.SortedFunc(slices.Values(rules), order) {
		resource := hwv1alpha1.ACLResource{Type: keyOf(resourceTypes, kmsg.ACLResourceType(r.resourceType))}
		operation, permission := keyOf(operations, kmsg.ACLOperation(r.operation)), hwv1alpha1.PermissionAllow
		if resource.Type == "" || operation == "" {
			continue
		}
		if resource.Type != hwv1alpha1.ResourceCluster {
			resource.Name = r.name
		}
		if r.patternType == int8(kmsg.ACLResourcePatternTypePrefixed) {
			resource.PatternType = hwv1alpha1.PatternPrefixed
		}
		if r.permission == int8(kmsg.ACLPermissionTypeDeny) {
			permission = hwv1alpha1.PermissionDeny
		}
		all = append(all, hwv1alpha1.ACLRule{Resource: resource, Operations: []hwv1alpha1.ACLOperation{operation}, Permission: permission, Host: r.host})
	}
	return all
}
