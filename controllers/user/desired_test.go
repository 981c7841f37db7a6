package user

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// resolveFor resolves a User of the ReplicaSet's namespace, or of the tenant shop.
func resolveFor(have stored, u *hwv1alpha1.User) desired {
	set := &resolved.ReplicaSet{}
	set.Namespace, set.Spec.Tenants = "kafka", &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop.", Users: &hwv1alpha1.TenantUsers{}}}
	grant, _ := tenancy.For(set, u.Namespace)
	return resolveAccess(have, u, grant)
}

func tenantUser(acls ...hwv1alpha1.ACLRule) *hwv1alpha1.User {
	u := newUser(hwv1alpha1.UserExternal, "1", acls...)
	u.Namespace, u.Spec.ReplicaSetRef.Namespace = "shop", "kafka"
	return u
}

func fromRange(r hwv1alpha1.ACLRule) hwv1alpha1.ACLRule {
	r.Host = "10.0.0.0/8"
	return r
}

func TestARejectedSpecOnlyNarrows(t *testing.T) {
	for reason, offending := range map[string]hwv1alpha1.ACLRule{
		hwv1alpha1.ReasonOutsideGrant: allowRead("bank.pay"),
		hwv1alpha1.ReasonRefused:      fromRange(allowRead("shop.moved")),
	} {
		g := NewWithT(t)
		before := tenantUser(allowRead("shop.kept"), allowRead("shop.withdrawn"), allowRead("shop.moved"), denyRead("shop.dropped"))
		want := resolveFor(stored{rules: wantedRules(before)}, tenantUser(offending, allowRead("shop.kept"), allowRead("shop.new"), denyRead("shop.secret")))
		g.Expect(want.rejected.reason).To(Equal(reason))
		g.Expect(want.rules).To(Equal(wantedRules(tenantUser(allowRead("shop.kept"), denyRead("shop.dropped"), denyRead("shop.secret")))))
	}
}

func TestARangeIsAcceptedOnceTheClusterEnforcesIt(t *testing.T) {
	g, b := NewWithT(t), newBench(t)
	u := newUser(hwv1alpha1.UserExternal, "1", fromRange(denyRead("ranged")), denyRead("secret"))
	g.Expect(resolveFor(b.stored(u), u).denies).To(HaveLen(1))
	b.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: 1})
	want := resolveFor(b.stored(u), u)
	g.Expect(want.rejected).To(BeZero())
	g.Expect(want.denies).To(HaveLen(2))
}

func TestTheDenialsOfAUserOutsideItsGrantAreLimited(t *testing.T) {
	g, earlier := NewWithT(t), tenantUser()
	for i := range hwv1alpha1.MaxTenantACLs - 1 {
		earlier.Spec.ACLs = append(earlier.Spec.ACLs, denyRead(fmt.Sprint("shop.", i)))
	}
	have, u := stored{rules: wantedRules(earlier)}, tenantUser(allowRead("*"), denyRead("shop.a"), denyRead("shop.b"), denyRead("shop.c"))
	for range 2 {
		want := resolveFor(have, u)
		g.Expect(want.denies).To(HaveLen(hwv1alpha1.MaxTenantACLs))
		g.Expect(want.rejected.message).To(MatchRegexp("2 of its Deny ACLs.*limit"))
		have.denies = want.denies
	}
}

func TestOnlyItsOwnDenialsEndWithARejectedUser(t *testing.T) {
	u, foreign := tenantUser(denyRead("shop.pay"), denyRead("shop.salaries")), wantedRules(tenantUser(denyRead("shop.salaries"))).denies
	for _, foreignFirst := range []bool{false, true} {
		g, b := NewWithT(t), newBench(t)
		restrict := func(denies []rule) {
			b.converge(func(have stored) plan { return planRestrict(have, u.Namespace, denies) })
		}
		if !foreignFirst {
			restrict(without(wantedRules(u).denies, foreign))
			g.Expect(b.stored(u).checkKeptBy(tenantUser(allowRead("shop.pay")))).To(Succeed())
		}
		b.run(u.Principal(), "", plan{{create: foreign}}, func() {})
		restrict(wantedRules(u).denies)
		have := b.stored(u)
		g.Expect(have.denies).To(ConsistOf(wantedRules(u).denies))
		g.Expect(have.restrictedFrom("bank")).To(BeFalse())
		g.Expect(have.checkKeptBy(tenantUser(allowRead("shop.pay")))).To(MatchError(ContainSubstring("shop.salaries")))
		g.Expect(have.checkKeptBy(tenantUser(allowRead("shop.pay"), denyRead("shop.salaries")))).To(Succeed())

		b.converge(func(have stored) plan { return planUnrestrict(have, u.Namespace) })
		g.Expect(b.stored(u).rules).To(Equal(rules{denies: foreign}))
	}
}
