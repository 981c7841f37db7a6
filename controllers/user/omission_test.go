package user

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
)

// mayRead evaluates ACLs as Kafka does.
func mayRead(rs rules, topic, host string) bool {
	matches := func(r rule) bool {
		prefixed := r.patternType == int8(kmsg.ACLResourcePatternTypePrefixed) && strings.HasPrefix(topic, r.name)
		return (prefixed || r.name == topic || r.name == "*") && (r.host == "*" || r.host == host)
	}
	return slices.ContainsFunc(rs.allows, matches) && !slices.ContainsFunc(rs.denies, matches)
}

func withHeldACLs(have stored, u *hwv1alpha1.User) (inForce *hwv1alpha1.User, held string) {
	acls, omitted := heldACLs(have, u.Spec.ACLs)
	inForce = u.DeepCopy()
	inForce.Spec.ACLs = acls
	return inForce, omission.Message(omitted)
}

func TestNoOmissionInARuleGrantsAccess(t *testing.T) {
	read := func(name string) hwv1alpha1.ACLRule {
		return hwv1alpha1.ACLRule{
			Resource: hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: name}, Operations: []hwv1alpha1.ACLOperation{hwv1alpha1.OperationRead},
		}
	}
	// Each bit of fields sets an optional field of the rule.
	userWith := func(fields int, others []hwv1alpha1.ACLRule) *hwv1alpha1.User {
		r := read("pay")
		if fields&1 != 0 {
			r.Permission = hwv1alpha1.PermissionDeny
		}
		if fields&2 != 0 {
			r.Resource.PatternType = hwv1alpha1.PatternPrefixed
		}
		if fields&4 != 0 {
			r.Host = "192.0.2.1"
		}
		u := &hwv1alpha1.User{Spec: hwv1alpha1.UserSpec{ACLs: append([]hwv1alpha1.ACLRule{r}, others...)}}
		u.Namespace, u.Name, u.UID = "n", "app", "uid"
		return u
	}
	holders := []holder{holderOf(userWith(0, nil))}
	for _, others := range [][]hwv1alpha1.ACLRule{nil, {read("*")}, {read("pay")}} {
		for full := range 8 {
			for removed := range 8 {
				before := wantedRules(userWith(full, others))
				short := userWith(full&^removed, others)
				inForce, held := withHeldACLs(stored{rules: before}, short)
				after := wantedRules(inForce)
				if again, stillHeld := withHeldACLs(stored{rules: after}, short); (held == "") != (stillHeld == "") ||
					len(without(after.denies, wantedRules(again).denies))+len(without(wantedRules(again).allows, after.allows)) > 0 {
					t.Errorf("removing %03b from %03b is held only once", removed, full)
				}
				for _, topic := range []string{"pay", "payroll"} {
					for _, host := range []string{"192.0.2.1", "192.0.2.2"} {
						if mayRead(after, topic, host) && (!mayRead(before, topic, host) || !mayRead(wantedRules(short), topic, host)) {
							t.Errorf("removing %03b from %03b lets %s read %s", removed, full, host, topic)
						}
					}
				}
			}
		}
	}

	for fields := 1; fields < 8; fields += 2 {
		have, short := stored{rules: wantedRules(userWith(fields, []hwv1alpha1.ACLRule{read("*")})), holders: holders}, userWith(0, nil)
		short.Spec.ACLs = nil
		inForce, held := withHeldACLs(have, short)
		if after := wantedRules(inForce); !slices.Equal(after.denies, have.denies) || len(after.allows) > 0 || !strings.Contains(held, "write []") {
			t.Errorf("omitting the list with %03b leaves %v and reports %q, want only the denial", fields, after, held)
		}
		if inForce, _ := withHeldACLs(stored{rules: have.rules}, short); !slices.Equal(wantedRules(inForce).denies, have.denies) {
			t.Errorf("a new User without a list removes the denial %03b", fields)
		}
		short.Spec.ACLs = []hwv1alpha1.ACLRule{}
		if inForce, held := withHeldACLs(have, short); len(inForce.Spec.ACLs) > 0 || held != "" {
			t.Errorf("an empty list is held: %q", held)
		}
	}

	have, reduced := stored{rules: wantedRules(userWith(1, nil)), holders: holders}, userWith(0, nil)
	if _, held := withHeldACLs(have, reduced); !strings.HasPrefix(held, "spec.acls[0].permission was Deny and stays in force; restore it, or write Allow") {
		t.Errorf("the message is %q", held)
	}
	reduced.Spec.ACLs[0].Permission = hwv1alpha1.PermissionAllow
	if inForce, held := withHeldACLs(have, reduced); held != "" || !mayRead(wantedRules(inForce), "pay", "192.0.2.1") {
		t.Errorf("an explicit Allow is held: %q", held)
	}
}

func TestMissingUserKeepsItsDenials(t *testing.T) {
	u := &hwv1alpha1.User{Spec: hwv1alpha1.UserSpec{
		Authentication: hwv1alpha1.UserAuthentication{Type: hwv1alpha1.UserPassword},
		ACLs: []hwv1alpha1.ACLRule{{
			Resource:   hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: "pay"},
			Operations: []hwv1alpha1.ACLOperation{hwv1alpha1.OperationRead}, Permission: hwv1alpha1.PermissionDeny,
		}},
	}}
	have := stored{rules: wantedRules(u), holders: []holder{holderOf(u)}}
	var removed []rule
	for _, s := range planRevokeMissing(have) {
		removed = append(removed, s.remove...)
	}
	if !slices.Equal(removed, have.grants) {
		t.Errorf("removed %v, want only the grant", removed)
	}
}
