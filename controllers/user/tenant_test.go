package user

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func denyRead(topic string) hwv1alpha1.ACLRule {
	return topicRule(hwv1alpha1.PermissionDeny, topic, hwv1alpha1.OperationRead)
}

func TestAUserOutsideItsGrantGainsDenialsButNoPermission(t *testing.T) {
	g, b := NewWithT(t), newBench(t)
	b.apply(newUser(hwv1alpha1.UserExternal, "1", allowRead("shop.kept"), denyRead("shop.dropped")), "")
	ranged := denyRead("shop.ranged")
	ranged.Host = "10.0.0.0/8"
	u := newUser(hwv1alpha1.UserExternal, "1", allowRead("shop.kept"), allowRead("shop.new"), denyRead("shop.secret"), ranged)

	p := planConfine(b.stored(u), u, nil)
	g.Expect(p.String()).To(Equal("added ACLs (1)"))
	g.Expect(p[0].create).To(Equal(wantedRules(newUser(hwv1alpha1.UserExternal, "1", denyRead("shop.secret"))).denies))
	_, omitted := addedDenials(b.stored(u), u)
	g.Expect(omitted).To(MatchError(And(HavePrefix("1 of its Deny ACLs cannot be enforced"), ContainSubstring("shop.ranged"))))
}

func TestTheDenialsOfAUserOutsideItsGrantAreLimited(t *testing.T) {
	g, earlier := NewWithT(t), newUser(hwv1alpha1.UserExternal, "1")
	for i := range hwv1alpha1.MaxTenantACLs - 1 {
		earlier.Spec.ACLs = append(earlier.Spec.ACLs, denyRead(fmt.Sprint("shop.", i)))
	}
	have, u := stored{rules: wantedRules(earlier)}, newUser(hwv1alpha1.UserExternal, "1", denyRead("a"), denyRead("b"), denyRead("c"))
	for _, want := range []int{1, 0} {
		added, omitted := addedDenials(have, u)
		g.Expect(added).To(HaveLen(want))
		g.Expect(omitted).To(MatchError(And(HavePrefix("2 of its Deny ACLs"), ContainSubstring("limit"))))
		have.denies = append(have.denies, added...)
	}
}

func TestATenantTakesOverNoPrincipalWhoseDenialItWouldRemove(t *testing.T) {
	g, u := NewWithT(t), newUser(hwv1alpha1.UserExternal, "1", denyRead("shop.pay"))
	have := stored{rules: rules{denies: wantedRules(u).denies}}
	for _, kept := range [][]hwv1alpha1.ACLRule{nil, {denyRead("shop.pay")}, {topicRule("", "shop.pay", hwv1alpha1.OperationRead)}} {
		u.Spec.ACLs = kept
		g.Expect(have.checkKeptBy(u)).To(Succeed())
	}
	for _, dropped := range [][]hwv1alpha1.ACLRule{{}, {allowRead("shop.pub")}, {topicRule(hwv1alpha1.PermissionAllow, "shop.pay", hwv1alpha1.OperationRead)}} {
		u.Spec.ACLs = dropped
		g.Expect(have.checkKeptBy(u)).To(MatchError(MatchRegexp(`(?i)would remove the existing ACL .*deny.*shop\.pay`)))
	}
}
