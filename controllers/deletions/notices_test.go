package deletions

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

var (
	noon = time.Date(2027, 1, 7, 12, 0, 0, 0, time.UTC)
	logs = &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "logs"}, Spec: hwv1alpha1.ReplicaSetSpec{
		Tenants: &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop.", Topics: &hwv1alpha1.TenantTopics{MaxPartitions: 4}}},
	}}
)

func topicIn(namespace string, created time.Time) []*hwv1alpha1.Topic {
	t := &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "shop.a", CreationTimestamp: metav1.NewTime(created)}}
	t.Spec.ReplicaSetRef.Name, t.Spec.ReplicaSetRef.Namespace = logs.Name, logs.Namespace
	return []*hwv1alpha1.Topic{t}
}

func deletion(of nodeapi.Deleted, principal string) cluster.Deletion {
	return cluster.Deletion{ID: "1", Node: 2, Time: noon, Deletion: nodeapi.Deletion{
		Of: of, Name: "shop.a", Principal: principal, Host: netip.MustParseAddr("10.0.0.1"),
	}}
}

func TestEventsNameThePrincipalOnlyToThoseWhoMaySeeIt(t *testing.T) {
	const deleted, details = " deleted topic shop.a at 2027-01-07T12:00:00Z", "; see the audit trail in the log of pod logs-2"
	const byAdmin, byTenant = "User:admin at 10.0.0.1" + deleted, "User:CN=shop.app at 10.0.0.1" + deleted
	for name, c := range map[string]struct {
		topics    []*hwv1alpha1.Topic
		principal string
		want      []string
	}{
		"no Topic":         {nil, "User:admin", []string{"ReplicaSet: " + byAdmin + details}},
		"own Topic":        {topicIn("kafka", noon), "User:admin", []string{"Topic: " + byAdmin + details}},
		"later Topic":      {topicIn("kafka", noon.Add(time.Second)), "User:admin", []string{"ReplicaSet: " + byAdmin + details}},
		"without a grant":  {topicIn("other", noon), "User:admin", []string{"ReplicaSet: " + byAdmin + details}},
		"tenant's user":    {topicIn("shop", noon), "User:CN=shop.app", []string{"Topic: " + byTenant, "ReplicaSet: " + byTenant + details}},
		"outside a tenant": {topicIn("shop", noon), "User:admin", []string{"Topic: A principal outside this tenant" + deleted, "ReplicaSet: " + byAdmin + details}},
	} {
		var got []string
		for _, n := range notices(logs, c.topics, deletion(nodeapi.DeletedTopic, c.principal), noon) {
			got = append(got, n.kind+": "+n.Message)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\n%s", name, strings.Join(got, "\n"))
		}
	}
}

func TestExpiredEventIsNotRecreated(t *testing.T) {
	if got := notices(logs, nil, deletion(nodeapi.DeletedTopic, "User:a"), noon.Add(eventLifetime)); len(got) > 0 {
		t.Errorf("got %+v", got)
	}
}

func TestOnlyDeletionsOfRecordsShareAnEvent(t *testing.T) {
	for of, shared := range map[nodeapi.Deleted]bool{nodeapi.DeletedRecords: true, nodeapi.DeletedTopic: false, nodeapi.DeletedGroup: false} {
		first, later := deletion(of, "User:a"), deletion(of, "User:a")
		later.ID, later.Time = "2", noon.Add(time.Minute)
		if got := eventFor(first, "").Key == eventFor(later, "").Key; got != shared {
			t.Errorf("%s: shared is %t", of, got)
		}
		if later.Principal = "User:b"; eventFor(first, "").Key == eventFor(later, "").Key {
			t.Errorf("%s: 2 principals share an event", of)
		}
	}
}
