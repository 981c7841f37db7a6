package tenancy

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestTenantHasTheGroupsInWhichItsPrefixFollowsThatOfAListener(t *testing.T) {
	set := sharingSet()
	set.Spec.Listeners = &[]hwv1alpha1.Listener{
		{OIDC: &hwv1alpha1.OIDCProvider{Groups: &hwv1alpha1.OIDCGroups{Prefix: "sso/billing.old/"}}},
		{OIDC: &hwv1alpha1.OIDCProvider{Groups: &hwv1alpha1.OIDCGroups{Prefix: "sso/"}, Principal: &hwv1alpha1.OIDCPrincipal{Prefix: "user/"}}},
	}
	grant, _ := For(set, "billing")
	for principal, want := range map[string]bool{
		"Group:sso/billing.devs": true, "Group:sso/billing.old/billing.devs": true, "Group:sso/billing.old/shop.devs": false,
		"Group:sso/shop.devs": false, "Group:sso/everyone": false, "Group:billing.devs": false, "Group:user/billing.devs": false,
	} {
		u := &hwv1alpha1.User{Spec: hwv1alpha1.UserSpec{Username: principal}}
		u.Spec.Authentication.Type = hwv1alpha1.UserExternal
		if err := grant.CheckPrincipal(u); (err == nil) != want || want && !Principals(set, "billing").Includes(principal) {
			t.Errorf("%s: %v; the tenant has %q", principal, err, Principals(set, "billing"))
		}
	}

	(*set.Spec.Tenants)[1].Users.ProducerByteRate = "1Mi"
	grant, _ = For(set, "billing")
	u := &hwv1alpha1.User{Spec: hwv1alpha1.UserSpec{Username: "Group:sso/billing.devs"}}
	u.Spec.Authentication.Type = hwv1alpha1.UserExternal
	expect(t, "with quotas", grant.CheckPrincipal(u), "quotas cannot apply")
}
