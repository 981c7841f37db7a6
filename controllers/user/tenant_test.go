package user

import (
	"testing"

	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func denyRead(topic string) hwv1alpha1.ACLRule {
	return topicRule(hwv1alpha1.PermissionDeny, topic, hwv1alpha1.OperationRead)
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
