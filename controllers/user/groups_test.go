package user

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestAccessToAGroupWaitsForItsConfigs(t *testing.T) {
	b, u := newBench(t), newUser(hwv1alpha1.UserExternal, "1", allowRead("withdrawn"))
	b.apply(u, "")
	queue := allowRead("workers")
	queue.Resource.Type = hwv1alpha1.ResourceGroup
	u.Spec.ACLs = []hwv1alpha1.ACLRule{queue, allowRead("orders")}
	if p := b.plan(u, "").withoutGroupAccess(b.stored(u).allows); len(p) != 2 || len(p[0].create) != 1 || p[0].create[0].name != "orders" || p[1].remove[0].name != "withdrawn" {
		t.Errorf("got %+v", []step(p))
	}
}

func TestConsumersKeepTheirGroupWhileNewAccessWaits(t *testing.T) {
	group := func(pattern string) hwv1alpha1.ACLRule {
		name, prefixed := strings.CutSuffix(pattern, "*")
		acl := allowRead(name)
		if acl.Resource.Type = hwv1alpha1.ResourceGroup; prefixed {
			acl.Resource.PatternType = hwv1alpha1.PatternPrefixed
		}
		return acl
	}
	for change, want := range map[[2]string]string{
		{"billing.a", "billing.*"}: "[billing.a]", {"billing.*", "billing.a"}: "[billing.a]", {"billing.a", "billing.b"}: "[]",
		{"billing", "billing*"}: "[billing]",
	} {
		b, u := newBench(t), newUser(hwv1alpha1.UserExternal, "1", group(change[0]))
		b.apply(u, "")
		u.Spec.ACLs = []hwv1alpha1.ACLRule{group(change[1])}
		b.run(u.Principal(), "", b.plan(u, "").withoutGroupAccess(b.stored(u).allows), func() {})
		var got []string
		for _, r := range b.stored(u).allows {
			if r.patternType == int8(kmsg.ACLResourcePatternTypePrefixed) {
				r.name += "*"
			}
			got = append(got, r.name)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("from %s to %s: got %v, want %s", change[0], change[1], got, want)
		}
	}
}
