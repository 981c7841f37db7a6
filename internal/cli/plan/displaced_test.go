package plan

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// storedAccess serves a ReplicaSet and Users, except those of the namespace forbidden.
type storedAccess struct {
	set       *hwv1alpha1.ReplicaSet
	users     []*hwv1alpha1.User
	forbidden string
}

func (s storedAccess) Get(_ context.Context, _ client.ObjectKey, object client.Object, _ ...client.GetOption) error {
	s.set.DeepCopyInto(object.(*hwv1alpha1.ReplicaSet))
	return nil
}

func (s storedAccess) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	namespace, users := (&client.ListOptions{}).ApplyOptions(options).Namespace, list.(*hwv1alpha1.UserList)
	if namespace == s.forbidden {
		return apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no Role"))
	}
	for _, u := range s.users {
		if u.Namespace == namespace {
			users.Items = append(users.Items, *u)
		}
	}
	return nil
}

func TestPlanReportsEveryChangeThatDisplacesATenantsUser(t *testing.T) {
	set := func(edit func(*hwv1alpha1.ReplicaSetSpec)) *hwv1alpha1.ReplicaSet {
		set := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "logs"}}
		set.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{}
		set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop.", Users: &hwv1alpha1.TenantUsers{MaxUsers: 2}}}
		set.Spec.Listeners = &[]hwv1alpha1.Listener{{Name: "sso", OIDC: &hwv1alpha1.OIDCProvider{Principal: &hwv1alpha1.OIDCPrincipal{Prefix: "sso/"}}}}
		edit(&set.Spec)
		return set
	}
	own := func(name string) *hwv1alpha1.User {
		u := tenantReaderOf("bank.rates")
		u.Namespace, u.Name = "kafka", name
		return u
	}
	tenant, external := tenantReaderOf("shop.orders"), tenantReaderOf("shop.orders")
	external.Name, external.Spec.Username, external.Spec.Authentication.Type = "sso", "sso/shop.web", hwv1alpha1.UserExternal
	for _, c := range []struct {
		name      string
		stored    []*hwv1alpha1.User
		forbidden string
		applied   client.Object
		want      string
	}{
		{name: "the same principal", applied: own("shop.app"), want: "AccessCut User/shop/shop.app"},
		{name: "another principal", applied: own("shop.reader")},
		{name: "displaced earlier", stored: []*hwv1alpha1.User{own("shop.app")}, applied: own("shop.app")},
		{name: "no change", applied: set(func(*hwv1alpha1.ReplicaSetSpec) {})},
		{name: "a super user", want: "AccessCut User/shop/shop.app", applied: set(func(s *hwv1alpha1.ReplicaSetSpec) {
			s.Authorization.SuperUsers = []string{tenant.Principal()}
		})},
		{name: "audit mode", want: "AccessCut User/shop/shop.app, AccessCut User/shop/sso", applied: set(func(s *hwv1alpha1.ReplicaSetSpec) {
			s.ClientAccess, s.Authorization.Mode = hwv1alpha1.ClientAccessOpen, hwv1alpha1.AuthorizationAudit
		})},
		{name: "another OIDC prefix", want: "AccessCut User/shop/sso", applied: set(func(s *hwv1alpha1.ReplicaSetSpec) {
			(*s.Listeners)[0].OIDC.Principal.Prefix = "idp/"
		})},
		{
			name: "no permission", forbidden: "shop", applied: own("shop.app"),
			want: "no tenant's User loses its principal: you may not read the Users of namespace shop",
		},
	} {
		kube := storedAccess{set(func(*hwv1alpha1.ReplicaSetSpec) {}), append(c.stored, tenant, external), c.forbidden}
		var report ChangeReport
		if err := checkDisplacedUsers(t.Context(), kube, []outcome{{after: c.applied}}, &report); err != nil {
			t.Fatal(err)
		}
		var found []string
		for _, loss := range report.Losses {
			found = append(found, fmt.Sprint(loss.Reason, " ", loss.Object))
		}
		for _, plan := range report.Plans {
			found = append(found, plan.Assumptions...)
		}
		if got := strings.Join(found, ", "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
