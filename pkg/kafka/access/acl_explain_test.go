package access

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/metadata"
)

var (
	enforce       = Policy{Mode: Enforce, SuperUsers: []string{"User:root"}}
	administrator = Viewer{Principal: "User:admin", SeesAll: true}
)

// parseACLs reads ACLs such as "Allow a Read Topic orders* 10.0.0.0/8". A trailing * marks a prefix.
func parseACLs(lines ...string) *metadata.Image {
	var entries []ACLEntry
	for _, line := range lines {
		f := append(strings.Fields(line), "*")
		op, _ := parseName(operationNames, "", f[2])
		kind, _ := parseName(resourceTypeNames, "", f[3])
		e := ACLEntry{
			PermissionType: map[string]int8{"Allow": allow, "Deny": deny}[f[0]], Principal: "User:" + f[1], Operation: int8(op),
			ResourceType: int8(kind), ResourceName: f[4], PatternType: literal, Host: f[5],
		}
		if prefix, found := strings.CutSuffix(f[4], "*"); found && prefix != "" {
			e.ResourceName, e.PatternType = prefix, prefixed
		}
		entries = append(entries, e)
	}
	return apply(imageOf(entries...), enableRanges)
}

func expectFindings(t *testing.T, image *metadata.Image, q Question, viewer Viewer, want ...string) {
	t.Helper()
	explanation, err := enforce.Explain(image, q, viewer)
	var got []string
	for _, f := range explanation.Findings {
		rule := "super user"
		if f.ACL != nil {
			rule = f.ACL.Resource + " " + f.ACL.Host
		}
		got = append(got, fmt.Sprintf("%s %s %s: %s", f.Principal, f.Effect, strings.Join(f.Operations, ","), rule))
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%+v: %v\n%s", q, err, strings.Join(got, "\n"))
	}
}

func TestExplanationNamesEachRuleAndItsEffect(t *testing.T) {
	image := parseACLs(
		"Allow a Read Topic orders", "Deny a Read Topic ord*", "Allow a Read Group g", "Allow a Write Topic other",
		"Allow b Write Topic o* 10.0.0.0/8", "Deny b All Topic * 10.0.0.0/16", "Allow b Read Topic orders 10.0.0.7", "Allow b Read Topic orders localhost",
		"Allow c All Cluster kafka-cluster", "Allow * AlterConfigs Topic *", "Deny root All Topic *",
	)
	orders := Question{ResourceType: "Topic", Resource: "orders"}
	expectFindings(t, image, orders, administrator,
		"User:root Allowed All: super user",
		"User:* Allowed DescribeConfigs,AlterConfigs: * *",
		"User:a Denied Read: ord *", "User:a Allowed Describe: orders *", "User:a Overridden Read: orders *",
		"User:b Denied Read,Write,Create,Delete,Alter,Describe,DescribeConfigs,AlterConfigs: * 10.0.0.0/16",
		"User:b Allowed Write,Describe: o 10.0.0.0/8", "User:b Overridden Read,Describe: orders 10.0.0.7",
		"User:c Allowed Create,Delete: kafka-cluster *")

	orders.Operation, orders.Host = "write", netip.MustParseAddr("::ffff:10.1.0.1")
	expectFindings(t, image, orders, administrator, "User:root Allowed Write: super user", "User:b Allowed Write: o 10.0.0.0/8")
	expectFindings(t, image, Question{Principal: "User:a", Operation: "Read"}, administrator,
		"User:a Denied Read: ord *", "User:a Overridden Read: orders *", "User:a Allowed Read: g *")
	expectFindings(t, image, Question{Principal: "User:root"}, administrator, "User:root Allowed All: super user")

	if open, err := (Policy{Mode: Disabled}).Explain(image, orders, administrator); err != nil || open.Mode != Disabled || len(open.Findings) > 0 {
		t.Errorf("without authorization: %+v, %v", open, err)
	}
	for _, invalid := range []Question{{ResourceType: "Queue"}, {Operation: "Eat"}, {Principal: "Node:1"}} {
		if _, err := enforce.Explain(image, invalid, administrator); err == nil {
			t.Errorf("%+v is accepted", invalid)
		}
	}
}

func TestExplanationHidesOtherPrincipalsAndResources(t *testing.T) {
	image := parseACLs("Allow shop.a Read Topic shop.*", "Allow shop.b Write Topic shop.orders", "Allow shop.b Read Topic bank.rates",
		"Allow bank.a Read Topic shop.orders", "Deny * Read Topic bank.secret", "Deny * Delete Topic *")
	tenant := Viewer{
		Principal:     "User:shop.a",
		SeesPrincipal: func(p string) bool { return strings.HasPrefix(p, "User:shop.") },
		SeesResource:  func(_ kmsg.ACLResourceType, name string) bool { return strings.HasPrefix(name, "shop.") },
	}
	const everybody, a, b = "User:* Denied Delete: * *", "User:shop.a Allowed Read,Describe: shop. *", "User:shop.b Allowed Write,Describe: shop.orders *"
	expectFindings(t, image, Question{ResourceType: "Topic", Resource: "shop.orders"}, tenant, everybody, a, b)
	expectFindings(t, image, Question{}, tenant, everybody, a)
	expectFindings(t, image, Question{Principal: "User:shop.b"}, tenant, everybody, b)
	for _, q := range []Question{{Principal: "User:bank.a"}, {Principal: "User:root"}, {ResourceType: "Topic", Resource: "bank.rates"}} {
		if got, err := enforce.Explain(image, q, tenant); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("%+v: %+v, %v", q, got, err)
		}
	}
}

func TestViewerSeesItsOwnRulesWithoutDescribe(t *testing.T) {
	viewer := Viewer{
		Principal: "User:a", SeesPrincipal: func(string) bool { return true }, SeesResource: func(kmsg.ACLResourceType, string) bool { return false },
	}
	image := parseACLs("Allow a Read Topic *", "Deny a All Topic secret", "Deny b All Topic secret")
	expectFindings(t, image, Question{Operation: "Read"}, viewer, "User:a Allowed Read: * *", "User:a Denied Read: secret *")
	expectFindings(t, image, Question{Principal: "User:b"}, viewer)
}

func TestExplanationIsLimited(t *testing.T) {
	var entries []ACLEntry
	for i := range MaxFindings + 2 {
		entries = append(entries, readTopic("User:a", literal, fmt.Sprint(i)))
	}
	got, err := enforce.Explain(imageOf(entries...), Question{Principal: "User:a"}, administrator)
	if err != nil || len(got.Findings) != MaxFindings || got.Omitted != 2 {
		t.Errorf("%d findings, %d omitted, %v", len(got.Findings), got.Omitted, err)
	}
}

func TestExplanationAllowsExactlyWhatTheAuthorizerDoes(t *testing.T) {
	names := rapid.SampledFrom([]string{"*", "a", "ab", "abc", "b"})
	acl := rapid.Custom(func(t *rapid.T) ACLEntry {
		return ACLEntry{
			ResourceType: rapid.SampledFrom([]int8{2, 2, 2, 3}).Draw(t, "type"), ResourceName: names.Draw(t, "name"),
			PatternType: rapid.Int8Range(literal, prefixed).Draw(t, "pattern"), Operation: rapid.Int8Range(2, 12).Draw(t, "operation"),
			Principal: rapid.SampledFrom([]string{"User:a", "User:*", "User:b", "Group:a"}).Draw(t, "principal"),
			Host: rapid.SampledFrom([]string{"*", "*", "10.0.0.1", "::ffff:10.0.0.1", "10.0.0.2", "10.9.9.9/8", "10.0.0.1/32", "::/0", "localhost"}).
				Draw(t, "host"),
			PermissionType: rapid.SampledFrom([]int8{allow, allow, deny}).Draw(t, "permission"),
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		image := imageOf(rapid.SliceOfN(acl, 5, 40).Draw(t, "acls")...)
		if rapid.Bool().Draw(t, "ranges") {
			image = apply(image, enableRanges)
		}
		q := Question{ResourceType: "Topic", Resource: names.Draw(t, "topic"), Principal: "User:a", Host: netip.MustParseAddr("10.0.0.1")}
		explanation, err := enforce.Explain(image, q, administrator)
		if err != nil {
			t.Fatal(err)
		}
		for op, name := range operationNames {
			if (applicable[topic]|bit(kmsg.ACLOperationDescribe))&bit(op) == 0 {
				continue
			}
			has := func(effect Effect) bool {
				return slices.ContainsFunc(explanation.Findings, func(f Finding) bool { return f.Effect == effect && slices.Contains(f.Operations, name) })
			}
			verdict := RulesFor(image, Caller{"User", "a", q.Host}, topic).Check(op, q.Resource)
			if has(EffectAllowed) != (verdict == Allowed) || has(EffectDenied) != (verdict == Denied) {
				t.Fatalf("%s: verdict %d, findings %+v", name, verdict, explanation.Findings)
			}
		}
	})
}
