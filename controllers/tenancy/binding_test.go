package tenancy

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

func TestAGrantStaysWithTheNamespaceThatHadIt(t *testing.T) {
	set := &resolved.ReplicaSet{}
	set.Namespace = "kafka"
	for _, step := range []struct {
		name      string
		uid       types.UID
		confirmed string
		removed   bool
		granted   bool
	}{
		{name: "the namespace does not exist yet", granted: true},
		{name: "it is created", uid: "1", granted: true},
		{name: "a wrong UID is written", uid: "1", confirmed: "typo"},
		{name: "that is reverted", uid: "1", granted: true},
		{name: "the namespace is deleted", granted: true},
		{name: "it is recreated", uid: "2"},
		{name: "it is deleted again"},
		{name: "it is recreated again", uid: "3"},
		{name: "an earlier one is confirmed", uid: "3", confirmed: "2"},
		{name: "the present one is confirmed", uid: "3", confirmed: "3", granted: true},
		{name: "the confirmation is removed", uid: "3", granted: true},
		{name: "another recreation", uid: "4"},
		{name: "the grant is removed", uid: "4", removed: true},
		{name: "that is reverted", uid: "4"},
		{name: "it is confirmed", uid: "4", confirmed: "4", granted: true},
	} {
		set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", NamespaceUID: step.confirmed, Prefix: "shop."}}
		if step.removed {
			set.Spec.Tenants = nil
		}
		if got := Admits(set, "shop", step.uid); step.uid != "" && got != step.granted {
			t.Errorf("%s: before the status is written, admitted is %t", step.name, got)
		}
		set.Status.Tenants = Bind(set, set.Status.Tenants, map[string]types.UID{"shop": step.uid})
		_, granted := For(set, "shop")
		if problems := Unconfirmed(set, set.Status.Tenants); granted != step.granted || (len(problems) == 0) != (granted || step.removed) {
			t.Errorf("%s: granted is %t, with the problems %q", step.name, granted, problems)
		}
	}
}

func TestAShareStaysWithTheTenantThatItWasGivenTo(t *testing.T) {
	set, topic := &resolved.ReplicaSet{}, &hwv1alpha1.Topic{}
	set.Namespace, set.Name = "kafka", "logs"
	topic.Namespace, topic.Name, topic.Spec.ReplicaSetRef.Name = "kafka", "rates", "logs"
	// sharedBy returns the values of a reader's namespaceUID that share the topic.
	sharedBy := func() (uids []string) {
		for _, uid := range []string{"", "1", "2", "3", "4"} {
			topic.Spec.Readers = []hwv1alpha1.TopicReader{{Namespace: "shop", NamespaceUID: uid}}
			if Shares(set, []*hwv1alpha1.Topic{topic}, nil, "shop") {
				uids = append(uids, uid)
			}
		}
		return uids
	}
	for _, step := range []struct {
		name, uid, confirmed, prefix string
		want                         []string
		problem                      string
	}{
		{name: "the first tenant", uid: "1", prefix: "shop.", want: []string{"", "1"}},
		{name: "it is restored", uid: "2", prefix: "shop.", problem: "and the topics that others share"},
		{name: "that is confirmed", uid: "2", confirmed: "2", prefix: "shop.", want: []string{"", "2"}},
		{name: "the prefix is prepared for another team", uid: "2", prefix: "ads.", want: []string{"", "2"}},
		{name: "the grant is removed"},
		{name: "another team gets a grant", uid: "3", prefix: "ads.", problem: "and none of the topics"},
		{name: "that is confirmed", uid: "3", confirmed: "3", prefix: "ads.", want: []string{"3"}},
		{name: "the confirmation is removed", uid: "3", prefix: "ads.", want: []string{"3"}},
		{name: "the second team is restored", uid: "4", prefix: "ads.", problem: "and the topics that others share"},
		{name: "that is confirmed", uid: "4", confirmed: "4", prefix: "ads.", want: []string{"3", "4"}},
	} {
		set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", NamespaceUID: step.confirmed, Prefix: step.prefix}}
		if step.prefix == "" {
			set.Spec.Tenants = nil
		}
		if got := sharedBy(); step.confirmed != "" && !slices.Equal(got, step.want) {
			t.Errorf("%s: before the status is written, %q share the topic", step.name, got)
		}
		set.Status.Tenants = Bind(set, set.Status.Tenants, map[string]types.UID{"shop": types.UID(step.uid)})
		if got := sharedBy(); !slices.Equal(got, step.want) {
			t.Errorf("%s: %q share the topic, want %q", step.name, got, step.want)
		}
		if problems := strings.Join(Unconfirmed(set, set.Status.Tenants), "; "); !strings.Contains(problems, step.problem) {
			t.Errorf("%s: %q lacks %q", step.name, problems, step.problem)
		}
	}
}

func TestTheOldestRemovedGrantIsForgottenFirst(t *testing.T) {
	set := &resolved.ReplicaSet{}
	for i := range hwv1alpha1.MaxTenantStatuses + 1 {
		name := strconv.Itoa(i)
		set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: name, Prefix: "a."}}
		set.Status.Tenants = Bind(set, set.Status.Tenants, map[string]types.UID{name: "uid"})
	}
	if all := set.Status.Tenants; len(all) != hwv1alpha1.MaxTenantStatuses || all[len(all)-1].Namespace != "1" {
		t.Errorf("the status has %d tenants, and ends with %+v", len(all), all[len(all)-1])
	}
}
