package tenancy

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

func sharingSet() *resolved.ReplicaSet {
	set := &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "logs"}}
	set.Spec.Tenants = &[]hwv1alpha1.Tenant{
		{Namespace: "shop", Prefix: "shop.", Topics: &hwv1alpha1.TenantTopics{}},
		{Namespace: "billing", Prefix: "billing.", Topics: &hwv1alpha1.TenantTopics{}, Users: &hwv1alpha1.TenantUsers{TopicAdmin: true}},
	}
	return set
}

func TestOnlyTheTopicThatOwnsAKafkaTopicSharesIt(t *testing.T) {
	type topics = []*hwv1alpha1.Topic
	topic := func(namespace string, created int64, reader string, edits ...func(*hwv1alpha1.Topic)) *hwv1alpha1.Topic {
		t := &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, CreationTimestamp: metav1.Unix(created, 0)}}
		t.Spec.ReplicaSetRef, t.Spec.Topic = hwv1alpha1.ReplicaSetReference{Namespace: "kafka", Name: "logs"}, "shop.orders"
		t.Spec.Readers = []hwv1alpha1.TopicReader{{Namespace: reader}}
		for _, edit := range edits {
			edit(t)
		}
		return t
	}
	claimed := func(t *hwv1alpha1.Topic) { t.Status.Origin = hwv1alpha1.OriginCreated }
	deleted := func(t *hwv1alpha1.Topic) { t.DeletionTimestamp = &metav1.Time{Time: time.Unix(9, 0)} }
	for name, c := range map[string]struct {
		topics topics
		want   bool
	}{
		"no Topic":                       {nil, false},
		"its tenant":                     {topics{topic("shop", 1, "billing")}, true},
		"another reader":                 {topics{topic("shop", 1, "ads")}, false},
		"the administrator":              {topics{topic("kafka", 1, "billing")}, true},
		"the reader itself":              {topics{topic("billing", 1, "billing", claimed)}, false},
		"a namespace without a grant":    {topics{topic("ads", 1, "billing", claimed)}, false},
		"a deleted Topic":                {topics{topic("shop", 1, "billing", claimed, deleted)}, false},
		"the successor of a deleted one": {topics{topic("shop", 1, "ads", claimed, deleted), topic("shop", 2, "billing")}, true},
		"an older duplicate":             {topics{topic("shop", 1, "billing"), topic("shop", 2, "ads", claimed)}, false},
		"a younger duplicate":            {topics{topic("shop", 2, "billing"), topic("shop", 1, "ads")}, false},
		"a tenant that another outranks": {topics{topic("shop", 1, "billing", claimed), topic("kafka", 2, "ads")}, false},
		"the owner, next to an impostor": {topics{topic("billing", 1, "ads", claimed), topic("shop", 2, "billing")}, true},
	} {
		if got := Shares(sharingSet(), c.topics, nil, "billing"); got != c.want {
			t.Errorf("%s: shared is %t", name, got)
		}
	}
	for namespace, want := range map[string]bool{"shop": false, "kafka": true} {
		if got := Shares(sharingSet(), topics{topic(namespace, 1, "billing")}, []hwv1alpha1.Partition{{}}, "billing"); got != want {
			t.Errorf("a Topic in %s, and the administrator's Partition: shared is %t", namespace, got)
		}
	}
}

func TestSharedTopicCanOnlyBeReadByItsName(t *testing.T) {
	grant, _ := For(sharingSet(), "billing")
	grant = grant.WithShared([]string{"shop.orders"})
	orders := hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: "shop.orders"}
	for operation := range strings.FieldsSeq("All Read Write Create Delete Alter Describe DescribeConfigs AlterConfigs") {
		want := operation == "Read" || strings.HasPrefix(operation, "Describe")
		if got := grant.Allows(orders, hwv1alpha1.ACLOperation(operation)); got != want {
			t.Errorf("%s is allowed: %t", operation, got)
		}
	}
	for _, resource := range []hwv1alpha1.ACLResource{
		{Type: hwv1alpha1.ResourceTopic, Name: "shop.orders", PatternType: hwv1alpha1.PatternPrefixed},
		{Type: hwv1alpha1.ResourceTopic, Name: "shop.orders2"},
		{Type: hwv1alpha1.ResourceTopic, Name: "*"},
		{Type: hwv1alpha1.ResourceGroup, Name: "shop.orders"},
	} {
		if grant.Allows(resource, hwv1alpha1.OperationRead) {
			t.Errorf("Read is allowed on %+v", resource)
		}
	}
	// A denial would block the owner's restore of the topic under another name.
	deny := hwv1alpha1.ACLRule{Resource: orders, Operations: []hwv1alpha1.ACLOperation{hwv1alpha1.OperationRead}, Permission: hwv1alpha1.PermissionDeny}
	if _, err := grant.Confine(&hwv1alpha1.User{Spec: hwv1alpha1.UserSpec{ACLs: []hwv1alpha1.ACLRule{deny}}}, nil); err == nil {
		t.Error("the reader may add a Deny")
	}
}
