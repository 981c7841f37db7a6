package plan

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/forecast"
)

func TestABlockedUserOpensNoAccess(t *testing.T) {
	set := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "logs"}}
	set.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{}
	set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop.", Users: &hwv1alpha1.TenantUsers{}}}
	for topic, blocked := range map[string]bool{"shop.orders": false, "orders": true} {
		user := &hwv1alpha1.User{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "shop.app"}}
		user.Spec.ReplicaSetRef = hwv1alpha1.ReplicaSetReference{Namespace: "kafka", Name: "logs"}
		user.Spec.Authentication.Type = hwv1alpha1.UserCertificate
		user.Spec.ACLs = []hwv1alpha1.ACLRule{{
			Resource: hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: topic}, Operations: []hwv1alpha1.ACLOperation{"Read"},
		}}
		report := ChangeReport{Losses: forecast.ObjectLosses(nil, user)}
		if err := checkTenantUsers(t.Context(), nil, []outcome{{after: set}, {after: user}}, &report); err != nil {
			t.Fatal(err)
		}
		if report.Blocked != blocked || (len(report.Losses) == 0) != blocked {
			t.Errorf("topic %s: blocked %t, losses %v", topic, report.Blocked, report.Losses)
		}
	}
}
