package plan

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/forecast"
)

func tenantReaderOf(topic string) *hwv1alpha1.User {
	user := &hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "shop.app"}}
	user.Spec.ReplicaSetRef = hwv1alpha1.ReplicaSetReference{Namespace: "kafka", Name: "logs"}
	user.Spec.Authentication.Type = hwv1alpha1.UserCertificate
	user.Spec.ACLs = []hwv1alpha1.ACLRule{{
		Resource: hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: topic}, Operations: []hwv1alpha1.ACLOperation{"Read"},
	}}
	return user
}

func TestAUserWhoseACLsAreRejectedLosesAccessAndGainsNone(t *testing.T) {
	set := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "logs"}}
	set.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{}
	set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop.", Users: &hwv1alpha1.TenantUsers{MaxUsers: 1}}}
	for _, c := range []struct {
		topic, group string
		blocked      bool
		losses       []string
	}{
		{"shop.orders", "shop.app", false, []string{forecast.AccessCut, forecast.AccessOpened}},
		{"orders", "shop.app", true, []string{forecast.AccessCut}},
		{"shop.orders", "bank.app", true, []string{forecast.AccessCut, forecast.AccessOpened}},
	} {
		user := tenantReaderOf(c.topic)
		user.Spec.Groups = []hwv1alpha1.UserGroup{{Name: c.group}}
		report := ChangeReport{Losses: forecast.UserLosses(nil, tenantReaderOf("shop.carts"), user)}
		if err := checkTenantUsers(t.Context(), storedTopics{}, tenantViews{}, nil, []outcome{{after: set}, {after: user}}, &report); err != nil {
			t.Fatal(err)
		}
		var reasons []string
		for _, loss := range report.Losses {
			reasons = append(reasons, loss.Reason)
		}
		if slices.Sort(reasons); report.Blocked != c.blocked || !slices.Equal(reasons, c.losses) {
			t.Errorf("topic %s: blocked %t, losses %v", c.topic, report.Blocked, report.Losses)
		}
	}
}
