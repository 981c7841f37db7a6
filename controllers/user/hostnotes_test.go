package user

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kerr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const office, elsewhere = "192.0.2.1", "192.0.2.2"

// reader has a rule without a permission for each host. "" omits the host.
func reader(hosts ...string) *hwv1alpha1.User {
	u := newUser(hwv1alpha1.UserExternal, "1")
	for _, host := range hosts {
		r := topicRule("", "pay", hwv1alpha1.OperationRead)
		r.Host = host
		u.Spec.ACLs = append(u.Spec.ACLs, r)
	}
	return u
}

// converge runs a planner, which must then have nothing left to do.
func (b bench) converge(planner func(stored) plan) {
	b.t.Helper()
	b.run(reader().Principal(), "", planner(b.stored(reader())), func() {})
	if again := planner(b.stored(reader())); len(again) > 0 {
		b.t.Fatalf("the plan does not converge: %s", again)
	}
}

// applyHeld applies a User with its omissions held.
func (b bench) applyHeld(u *hwv1alpha1.User) (held string) {
	inForce, held := withHeldACLs(b.stored(u), u)
	b.apply(inForce, "")
	return held
}

func TestAWithdrawnAllowKeepsItsHost(t *testing.T) {
	set, tenant := &resolved.ReplicaSet{}, []hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop.", Users: &hwv1alpha1.TenantUsers{}}}
	set.Namespace, set.Spec.Tenants = "kafka", &tenant
	grant, _ := tenancy.For(set, "shop")
	applying := func(u *hwv1alpha1.User) func(stored) plan {
		return func(have stored) plan { return planApply(have, resolveFor(have, u), nil) }
	}
	empty := reader()
	empty.Spec.ACLs = []hwv1alpha1.ACLRule{}
	for name, c := range map[string]struct {
		planner func(stored) plan
		kept    bool
	}{
		"the User is missing":         {planRevokeMissing, true},
		"the grant is narrower":       {func(have stored) plan { return planNarrow(have, grant) }, true},
		"the spec exceeds the grant":  {applying(tenantUser(reader("").Spec.ACLs...)), true},
		"the spec cannot be enforced": {applying(reader("10.0.0.0/8")), true},
		"the User is deleted":         {planRevoke, false},
		"the list is omitted":         {applying(reader()), false},
		"the list is empty":           {applying(empty), false},
	} {
		t.Run(name, func(t *testing.T) {
			for _, missingFirst := range []bool{false, true} {
				g, b := NewWithT(t), newBench(t)
				b.apply(reader(office), "")
				if missingFirst {
					b.converge(planRevokeMissing)
				}
				b.converge(c.planner)
				g.Expect(b.stored(reader()).allows).To(BeEmpty())
				for range 2 {
					held, have := b.applyHeld(reader("")), b.stored(reader())
					isHeld := held != ""
					g.Expect(isHeld).To(Equal(c.kept), held)
					g.Expect(mayRead(have.rules, "pay", elsewhere)).To(Equal(!c.kept))
					g.Expect(mayRead(have.rules, "pay", office)).To(BeTrue())
					g.Expect(have.notes).To(BeEmpty())
				}
			}
		})
	}
}

func TestAHostNoteOnlyNarrowsARule(t *testing.T) {
	prefixed := reader(office)
	prefixed.Spec.ACLs[0].Resource.PatternType = hwv1alpha1.PatternPrefixed
	for name, c := range map[string]struct{ withdrawn, applied, want *hwv1alpha1.User }{
		"another host":     {reader(office), reader(elsewhere), reader(elsewhere)},
		"every host":       {reader(office), reader("*"), reader("*")},
		"both were listed": {reader(office, ""), reader(""), reader("*")},
		"2 hosts":          {reader(office, elsewhere), reader(""), reader(office, elsewhere)},
		"a prefix":         {prefixed, reader(""), reader(office)},
	} {
		g, b := NewWithT(t), newBench(t)
		b.apply(c.withdrawn, "")
		b.converge(planRevokeMissing)
		b.applyHeld(c.applied)
		g.Expect(b.stored(c.want).allows).To(ConsistOf(wantedRules(c.want).allows), name)
	}

	// A restore can leave both the note of an Allow and the Deny that replaced it.
	b, denied := newBench(t), reader(office)
	denied.Spec.ACLs[0].Permission = hwv1alpha1.PermissionDeny
	b.apply(reader(office), "")
	b.converge(planRevokeMissing)
	b.run(denied.Principal(), "", plan{{create: wantedRules(denied).denies}}, func() {})
	NewWithT(t).Expect(b.applyHeld(reader(office))).To(HavePrefix("spec.acls[0].permission was Deny"))
}

// atACLLimit rejects every new ACL.
type atACLLimit struct{ cluster.Access }

func (atACLLimit) CreateACLs(context.Context, []metadata.AccessControlEntryRecord) error {
	return &cluster.RefusedError{Code: kerr.PolicyViolation}
}

func TestTheLimitOnACLsPreventsNoRevocation(t *testing.T) {
	g, b, u := NewWithT(t), newBench(t), reader(office)
	b.apply(u, "")
	for _, s := range planRevokeMissing(b.stored(u)) {
		g.Expect(send(t.Context(), atACLLimit{b.Access()}, b.derivations, u.Principal(), "", s)).To(Succeed())
	}
	g.Expect(b.stored(u).rules).To(BeZero())
}
