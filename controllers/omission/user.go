package omission

import (
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// Denials returns the rules that stay in force when a User omits its whole list, given those that it had. An ACL for all
// principals can allow what they deny.
func Denials(was []hwv1alpha1.ACLRule) (inForce []hwv1alpha1.ACLRule, held []Held) {
	for _, rule := range was {
		if rule.Permission == hwv1alpha1.PermissionDeny {
			inForce = append(inForce, rule)
		}
	}
	if len(inForce) == 0 {
		return nil, nil
	}
	return inForce, []Held{{Field: "spec.acls", Was: "a list with a Deny", Confirm: "[]", Effect: "nothing is denied to the principal"}}
}

// Hosts returns those of a principal's ACLs that have the resource and the permission of a rule, and one operation.
type Hosts func(hwv1alpha1.ACLRule, hwv1alpha1.ACLOperation) []string

// ACLs returns the rules of a User with the omitted fields that stay in force: a Deny stays one and keeps its prefix, and an
// Allow keeps its hosts. The list is one value, so a rule that leaves it is not an omission.
// A hold never allows what the rule itself would not.
//
// withdrawn has the Allows that were removed without a change of the list. They only narrow a rule that omits its host.
func ACLs(rules []hwv1alpha1.ACLRule, committed, withdrawn Hosts) (inForce []hwv1alpha1.ACLRule, held []Held) {
	// earlier returns the committed ACLs that a rule had for an operation before a field was removed from it.
	earlier := func(index int, operation hwv1alpha1.ACLOperation) (found []hwv1alpha1.ACLRule) {
		rule := rules[index]
		forms := narrowerForms(rule)
		applied := slices.Contains(committed(rule, operation), hostOf(rule))
		if applied && rule.Permission != hwv1alpha1.PermissionDeny {
			if !repeats(rules, index, operation) {
				return nil
			}
			// Another rule accounts for the committed ACL, so this one may have been the Deny that overrode it.
			forms = slices.DeleteFunc(forms, func(form hwv1alpha1.ACLRule) bool { return form.Permission != hwv1alpha1.PermissionDeny })
		}
		for _, candidate := range forms {
			candidate.Operations = []hwv1alpha1.ACLOperation{operation}
			for _, host := range slices.Concat(committed(candidate, operation), withdrawn(candidate, operation)) {
				acl := candidate
				acl.Host = host
				denies := acl.Permission == hwv1alpha1.PermissionDeny
				switch {
				case !denies && host == "*", slices.ContainsFunc(rules, func(other hwv1alpha1.ACLRule) bool { return includes(other, acl) }):
					continue
				case applied && rule.Permission == hwv1alpha1.PermissionDeny && covers(acl, rule):
					continue // A hold would not have applied the rule, so both were listed.
				case !denies:
					acl.Resource.PatternType = rule.Resource.PatternType
				}
				found = append(found, acl)
			}
			if len(found) > 0 {
				break
			}
		}
		return found
	}
	for i, rule := range rules {
		var kept []hwv1alpha1.ACLRule
		rule.Operations = slices.DeleteFunc(slices.Clone(rule.Operations), func(operation hwv1alpha1.ACLOperation) bool {
			found := earlier(i, operation)
			kept = append(kept, found...)
			// A Deny for other hosts than the held ones applies too.
			return slices.ContainsFunc(found, func(acl hwv1alpha1.ACLRule) bool {
				return rule.Permission != hwv1alpha1.PermissionDeny || covers(acl, rule)
			})
		})
		if len(kept) > 0 {
			held = append(held, heldACL(i, rule, kept[0]))
		}
		if len(rule.Operations) > 0 {
			inForce = append(inForce, rule)
		}
		inForce = append(inForce, kept...)
	}
	return inForce, held
}

// repeats reports whether an ACL of a rule also results from one with an explicit permission, or from an earlier one.
func repeats(rules []hwv1alpha1.ACLRule, index int, operation hwv1alpha1.ACLOperation) bool {
	acl := rules[index]
	acl.Host, acl.Operations = hostOf(acl), []hwv1alpha1.ACLOperation{operation}
	for i, other := range rules {
		if (i < index || i > index && other.Permission != "") && includes(other, acl) {
			return true
		}
	}
	return false
}

// narrowerForms returns the rules that can allow less and that become rule by omissions, apart from their hosts.
func narrowerForms(rule hwv1alpha1.ACLRule) (forms []hwv1alpha1.ACLRule) {
	add := func(possible bool, permission hwv1alpha1.ACLPermission, pattern hwv1alpha1.ACLPatternType) {
		if form := rule; possible {
			form.Permission, form.Resource.PatternType = permission, pattern
			forms = append(forms, form)
		}
	}
	own, anyPattern := rule.Resource.PatternType, rule.Resource.PatternType == ""
	anyHost := rule.Host == "" && rule.Permission != hwv1alpha1.PermissionDeny
	add(rule.Permission == "", hwv1alpha1.PermissionDeny, own)
	add(rule.Permission != hwv1alpha1.PermissionAllow && anyPattern, hwv1alpha1.PermissionDeny, hwv1alpha1.PatternPrefixed)
	add(anyHost, hwv1alpha1.PermissionAllow, own)
	add(anyHost && anyPattern, hwv1alpha1.PermissionAllow, hwv1alpha1.PatternPrefixed)
	return forms
}

func heldACL(index int, specified, kept hwv1alpha1.ACLRule) Held {
	path := fmt.Sprintf("spec.acls[%d].", index)
	switch {
	case kept.Permission != hwv1alpha1.PermissionDeny:
		return Held{Field: path + "host", Was: kept.Host, Confirm: `"*"`, Effect: "the rule applies to every address"}
	case specified.Permission == "":
		return Held{Field: path + "permission", Was: "Deny", Confirm: "Allow", Effect: "the rule allows what it denied"}
	}
	return Held{Field: path + "resource.patternType", Was: "Prefixed", Confirm: "Literal", Effect: "the rule no longer denies the other names with that prefix"}
}

// includes reports whether a rule has the ACL that like describes with its first operation.
func includes(rule, like hwv1alpha1.ACLRule) bool {
	prefixed := func(r hwv1alpha1.ACLRule) bool { return r.Resource.PatternType == hwv1alpha1.PatternPrefixed }
	denies := func(r hwv1alpha1.ACLRule) bool { return r.Permission == hwv1alpha1.PermissionDeny }
	return rule.Resource.Type == like.Resource.Type && rule.Resource.Name == like.Resource.Name && prefixed(rule) == prefixed(like) &&
		denies(rule) == denies(like) && slices.Contains(rule.Operations, like.Operations[0]) && hostOf(rule) == like.Host
}

// covers reports whether an ACL applies to the host of a rule.
func covers(acl, rule hwv1alpha1.ACLRule) bool { return acl.Host == "*" || acl.Host == hostOf(rule) }

func hostOf(rule hwv1alpha1.ACLRule) string {
	if rule.Host == "" {
		return "*"
	}
	return rule.Host
}
