package loss

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// User compares two specs, except for their ACLs.
func User(before, after *hwv1alpha1.User) (l List) {
	l.add(before.SecretName() != after.SecretName(), AccessCut, "Secret %s is deleted; its clients must mount %s", before.SecretName(), after.SecretName())
	overlap, when := after.PasswordOverlap(), ""
	if overlap > 0 {
		when = fmt.Sprint(" after ", after.Spec.Authentication.Rotation.Overlap)
	}
	rotates := after.RotationRequest() > before.RotationRequest()
	was, is := passwordSource(before), passwordSource(after)
	l.add(is != "" && is != was, AccessCut, "the password comes from another source; if it differs, clients with the old one are rejected%s", when)
	l.add(rotates, AccessCut, "the password is replaced; clients with the old one are rejected%s", when)
	if old := before.Status.OldPassword; old != nil {
		// An overlap runs out if the spec omits the rotation, or keeps its length.
		resized := after.Spec.Authentication.Rotation != nil && (before.Spec.Authentication.Rotation == nil || overlap != before.PasswordOverlap())
		// The status has whole seconds, and its end is rounded up.
		l.add(rotates || resized && old.ReplacedAt.Add(overlap+time.Second).Before(old.ValidUntil.Time), AccessCut,
			"the password of the last rotation expires earlier than %s (open connections: %d)", old.ValidUntil.UTC().Format(time.RFC3339), old.Connections)
	}
	return l
}

// ACLs compares the rules of a principal.
func ACLs(before, after []hwv1alpha1.ACLRule) (l List) {
	l.compareGrants(aclTexts(before, false), aclTexts(after, false), "its ACLs allow %s", "its ACLs no longer list %s")
	l.compareGrants(aclTexts(after, true), aclTexts(before, true), "its ACLs no longer deny %s", "its ACLs deny %s")
	return l
}

// passwordSource is empty without a reference. The operator then keeps the current password.
func passwordSource(u *hwv1alpha1.User) string {
	if ref := u.Spec.Authentication.PasswordSecretRef; ref != nil {
		return string(ref.Name) + "/" + cmp.Or(ref.Key, hwv1alpha1.UserKeyPassword)
	}
	return ""
}

// aclTexts describes each operation of the rules that deny, or of those that allow.
func aclTexts(rules []hwv1alpha1.ACLRule, deny bool) (all []string) {
	for _, r := range rules {
		if (r.Permission == hwv1alpha1.PermissionDeny) != deny {
			continue
		}
		resource := strings.TrimSpace(fmt.Sprint(r.Resource.Type, " ", r.Resource.Name))
		if r.Resource.PatternType == hwv1alpha1.PatternPrefixed {
			resource += "*"
		}
		if r.Host != "" && r.Host != "*" {
			resource += " from " + r.Host
		}
		for _, operation := range r.Operations {
			if text := fmt.Sprintf("%s on %s", operation, resource); !slices.Contains(all, text) {
				all = append(all, text)
			}
		}
	}
	return all
}

// Readers compares the namespaces with which a topic is shared.
func Readers(before, after []hwv1alpha1.TopicReader) (l List) {
	names := func(readers []hwv1alpha1.TopicReader) (all []string) {
		for _, r := range readers {
			name := "namespace " + r.Namespace
			if r.NamespaceUID != "" {
				name += " with the UID " + r.NamespaceUID
			}
			all = append(all, name)
		}
		return all
	}
	l.compareGrants(names(before), names(after), "the Users in %s may read the topic, if their ACLs list it",
		"the Users in %s can no longer read the topic")
	return l
}
