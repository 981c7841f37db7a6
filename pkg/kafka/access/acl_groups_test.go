package access

import (
	"errors"
	"net/netip"
	"testing"
)

func TestGroupsAddPermissionsThatAUsersDenialOverrides(t *testing.T) {
	local, denial := readTopic("Group:ops", literal, "local"), readTopic("User:a", literal, "sales.secret")
	local.Host, denial.PermissionType = "10.0.0.1", deny
	image := imageOf(readTopic("Group:sales", prefixed, "sales."), readTopic("Group:a", literal, "namesake"), readTopic("User:sales", literal, "namesake"), local, denial)
	groups := []string{"none", "ops", "sales"}
	for _, c := range []struct {
		topic, host string
		want        Verdict
	}{
		{"sales.orders", "10.0.0.2", Allowed}, {"sales.secret", "10.0.0.2", Denied}, {"namesake", "10.0.0.2", NotAllowed},
		{"local", "10.0.0.1", Allowed}, {"local", "10.0.0.2", NotAllowed},
	} {
		host := netip.MustParseAddr(c.host)
		if got := RulesFor(image, Caller{"User", "a", host}, topic).WithGroups(image, groups, host, topic).Check(read, c.topic); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
	member := Viewer{Principal: "User:a", Groups: groups, SeesPrincipal: func(p string) bool { return p == "User:a" }, SeesResource: seesEveryResource}
	expectFindings(t, image, Question{Principal: "User:a", ResourceType: "Topic", Resource: "sales.secret", Operation: "Read"}, member,
		"Group:sales Overridden Read: sales. *", "User:a Denied Read: sales.secret *")
	expectFindings(t, image, Question{Principal: "Group:ops", Operation: "Read"}, administrator, "Group:ops Allowed Read: local 10.0.0.1")
}

func TestGroupCanOnlyBeAllowed(t *testing.T) {
	e := readTopic("Group:ops", literal, "t")
	e.Host = "10.0.0.1"
	for _, accepted := range append(HostNotes(nil, []ACLEntry{e}), e) {
		if err := CheckEnforceable(&accepted, false); err != nil {
			t.Errorf("%s: %v", ACLSummary(&accepted), err)
		}
	}
	if e.PermissionType = deny; !errors.Is(CheckEnforceable(&e, false), errGroupDenied) {
		t.Error("a Deny is accepted")
	}
}
