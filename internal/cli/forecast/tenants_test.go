package forecast

import (
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
)

func grant(namespace, prefix string) hwv1alpha1.Tenant {
	return hwv1alpha1.Tenant{Namespace: namespace, Prefix: prefix, Topics: &hwv1alpha1.TenantTopics{MaxPartitions: 2}, Users: &hwv1alpha1.TenantUsers{MaxUsers: 1}}
}

func TestTenantsWithTheSameObjectNamesArePlannedWithinTheirGrants(t *testing.T) {
	rs := newReplicaSet(3)
	rs.Spec.Tenants = &[]hwv1alpha1.Tenant{grant("shop", "shop."), grant("bank", "bank.")}
	topic := func(namespace, name string, partitions int32) *hwv1alpha1.Topic {
		topic := &hwv1alpha1.Topic{ObjectMeta: objectMeta("orders"), Spec: hwv1alpha1.TopicSpec{
			ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Namespace: rs.Namespace, Name: rs.Name}, Topic: name, Partitions: partitions, ReplicationFactor: new(int32(3)),
		}}
		topic.Namespace, topic.UID = namespace, topic.UID+"-of-"+types.UID(namespace)
		return topic
	}
	f := newFixture(t, rs, topic("shop", "shop.orders", 2))
	for _, test := range []struct {
		topic   *hwv1alpha1.Topic
		steps   int
		reasons []string
	}{
		{topic("bank", "bank.orders", 2), 1, nil},
		{topic("bank", "bank.orders", 3), 0, []string{hwv1alpha1.ReasonOutsideGrant}},
		{topic("bank", "shop.orders", 2), 0, []string{hwv1alpha1.ReasonOutsideGrant}},
		{topic("stranger", "shop.orders", 2), 0, []string{hwv1alpha1.ReasonReplicaSetNotFound}},
	} {
		plan := f.plan(test.topic)
		f.equal(test.steps, len(plan.Steps))
		f.equal(test.reasons, reasonsOf(plan))
	}

	own := topic(rs.Namespace, "shop.orders", 2)
	if w := f.plan(own).Warnings; len(w) != 1 || w[0].Object != "Topic/shop/orders" || w[0].Reason != hwv1alpha1.ReasonAlreadyClaimed {
		t.Errorf("a Topic that takes over a tenant's has the warnings %v", w)
	}

	narrower := grant("shop", "shop.")
	narrower.Topics.MaxRetentionSize = "10Mi"
	plan := f.plan(f.spec(func(s *hwv1alpha1.ReplicaSetSpec) { s.Tenants = &[]hwv1alpha1.Tenant{narrower} }))
	if w := plan.Warnings; len(w) != 1 || w[0].Object != "Topic/shop/orders" || w[0].Reason != hwv1alpha1.ReasonOutsideGrant {
		t.Errorf("a narrower grant has the warnings %v", w)
	}

	plan = f.plan(f.spec(func(s *hwv1alpha1.ReplicaSetSpec) { s.Tenants = &[]hwv1alpha1.Tenant{grant("bank", "shop.")} }))
	f.expect(plan)
	f.equal([]string{
		`AccessOpened: namespace bank controls the names that start with "shop.", including 1 existing topic`,
		`AccessCut: the Users in namespace bank lose their access outside the prefix "shop."`,
		`AccessCut: the Users in namespace shop lose their access`,
	}, lossTexts(plan.Losses))
}

func reasonsOf(plan *Plan) (reasons []string) {
	for _, blocker := range plan.Blockers {
		reasons = append(reasons, blocker.Reason)
	}
	return reasons
}

func TestATenantsUserIsBlockedOutsideItsGrant(t *testing.T) {
	rs := newReplicaSet(3)
	rs.Spec.Authorization, rs.Spec.Tenants = &hwv1alpha1.AuthorizationSpec{}, &[]hwv1alpha1.Tenant{grant("shop", "shop.")}
	user := func(namespace, name string) *hwv1alpha1.User {
		u := &hwv1alpha1.User{Spec: hwv1alpha1.UserSpec{ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Namespace: rs.Namespace, Name: rs.Name}}}
		u.Namespace, u.Name = namespace, name
		return u
	}
	plan := OfTenantUsers(client.ObjectKeyFromObject(rs), omission.InForce(rs), nil, nil, []UserChange{
		{After: user("shop", "shop.app")}, {After: user("shop", "admin")}, {After: user("bank", "shop.app")},
	})
	(&fixture{TB: t}).equal([]string{hwv1alpha1.ReasonOutsideGrant, hwv1alpha1.ReasonReplicaSetNotFound}, reasonsOf(plan))
}
