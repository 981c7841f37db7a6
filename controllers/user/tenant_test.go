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
	confined := newUser(hwv1alpha1.UserExternal, "1", allowRead("shop.kept"), allowRead("shop.new"), denyRead("shop.secret"), ranged)
	u := confined.DeepCopy()
	u.Spec.ACLs = append(u.Spec.ACLs, allowRead("bank.accounts"), denyRead("*"))

	p := planConfine(b.stored(u), u, confined, nil)
	g.Expect(p.String()).To(Equal("added ACLs (2)"))
	g.Expect(p[0].create).To(Equal(wantedRules(newUser(hwv1alpha1.UserExternal, "1", denyRead("shop.secret"), denyRead("*"))).denies))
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
