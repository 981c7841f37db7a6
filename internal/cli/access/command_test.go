package access

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/kafka/access"
)

func TestCommandLineBecomesAQuestionOrAnError(t *testing.T) {
	for _, c := range []struct {
		args    string
		o       options
		want    access.Question
		problem string
	}{
		{args: "topic orders", o: options{user: "billing", host: "::1", operation: "read"}, want: access.Question{
			ResourceType: "Topic", Resource: "orders", Principal: "billing", Host: netip.IPv6Loopback(), Operation: "read",
		}},
		{args: "cluster", want: access.Question{ResourceType: "Cluster"}},
		{args: "user User:a", want: access.Question{Principal: "User:a"}},
		{args: "user"},
		{args: "orders", problem: "not a kind of resource"},
		{args: "group", problem: "the name is missing"},
		{args: "cluster logs", problem: "--replicaset"},
		{args: "user a", o: options{user: "b"}, problem: "--for needs a resource"},
		{args: "cluster", o: options{host: "localhost"}, problem: "not an IP address"},
		{args: "cluster", o: options{operation: "Consume"}, problem: "use one of Read, Write"},
	} {
		got, err := c.o.question(strings.Fields(c.args))
		if (err != nil) != (c.problem != "") || err == nil && got != c.want || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%s %+v: got %+v, %v", c.args, c.o, got, err)
		}
	}
}

func TestReportNamesTheRulesAndTheMode(t *testing.T) {
	findings := []access.Finding{
		{Principal: "User:root", Effect: access.EffectAllowed, Operations: []string{"All"}},
		{Principal: "User:\x1b[2J", Effect: access.EffectDenied, Operations: []string{"Read"}, ACL: &access.Rule{
			Permission: "Deny", Operation: "Read", ResourceType: "Topic", Resource: "ord", Prefixed: true, Host: "10.0.0.0/8",
		}},
	}
	for want, e := range map[string]access.Explanation{
		"User:root      Allowed   All          super user\n" +
			`User:\x1b[2J   Denied    Read         Deny Read on Topic prefix "ord" from 10.0.0.0/8`: {Mode: access.Enforce, Findings: findings},
		`No rule allows Read on Group "g" for User:a.`: {
			Mode: access.Enforce, Question: access.Question{ResourceType: "Group", Resource: "g", Principal: "User:a", Operation: "Read"},
		},
		"mode is Audit":                   {Mode: access.Audit, Findings: findings},
		"Authorization is disabled":       {Mode: access.Disabled},
		"you see only":                    {Mode: access.Enforce, Restricted: true},
		"No rule that you may see allows": {Mode: access.Enforce, Restricted: true},
		"7 more rows":                     {Mode: access.Enforce, Findings: findings, Omitted: 7},
	} {
		var out strings.Builder
		if render(&out, e); !strings.Contains(out.String(), want) {
			t.Errorf("want %q in\n%s", want, &out)
		}
	}
}
