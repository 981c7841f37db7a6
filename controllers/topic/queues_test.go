package topic

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestQueueBlockedFollowsTheLeadersReports(t *testing.T) {
	o := created(&cluster.NewTopic{Name: "orders", Partitions: 2, Assignments: [][]int32{{0, 1}, {1, 0}}})
	o.facts = cluster.NewFactBook()
	topic := o.kafkaTopic()
	p0, _ := topic.Partition(0)
	p1, _ := topic.Partition(1)
	blocked := func(index int32, reason string) []nodeapi.BlockedQueue {
		return []nodeapi.BlockedQueue{{
			TopicID: topic.ID, Index: index, Group: "a\nb", Offset: 7, Reason: reason, Message: "why",
			Others: int(index),
		}}
	}
	unloaded := blocked(0, nodeapi.QueueStateUnavailable)
	unloaded[0].Offset = -1
	const began, ended = hwv1alpha1.EventQueueBlocked, hwv1alpha1.EventQueueUnblocked
	const held = `group "a\nb" is blocked in partition 1 at offset 7 (1 of 2 blocked queues): why`
	for _, step := range []struct {
		name, message, event string
		polls                bool
		change               func()
	}{
		{"no report", "", "", false, func() {}},
		{"a former leader", "", "", false, func() { o.facts.SetReport(p1.Leader, nodeapi.Report{Queues: blocked(0, nodeapi.QueueRecordHeld)}) }},
		{"an unknown reason", "", "", false, func() { o.facts.SetReport(p0.Leader, nodeapi.Report{Queues: blocked(0, "Later")}) }},
		{"held", held, began, false, func() { o.facts.SetReport(p1.Leader, nodeapi.Report{Queues: blocked(1, nodeapi.QueueRecordHeld)}) }},
		{"a restart", held, "", true, func() { o.facts = cluster.NewFactBook() }},
		{"one response", held, "", true, func() { o.facts.SetReport(p0.Leader, nodeapi.Report{Queues: unloaded}) }},
		{"all responses", `group "a\nb" is blocked in partition 0: why`, began, false, func() {
			o.facts.SetReport(p1.Leader, nodeapi.Report{})
		}},
		{"resolved", noBlockedQueueText, ended, false, func() { o.facts.SetReport(p0.Leader, nodeapi.Report{}) }},
		{"still resolved", noBlockedQueueText, "", false, func() {}},
	} {
		step.change()
		c := report.NewConditions(hwv1alpha1.KindTopic, 1, o.t.Status.Conditions, metav1.Unix(1, 0))
		setQueueBlocked(c, o)
		var next hwv1alpha1.TopicStatus
		got, event := c.Get(hwv1alpha1.TopicQueueBlocked), ""
		if got.Type != "" {
			meta.SetStatusCondition(&next.Conditions, got)
		}
		for _, e := range queueEvents(o.t, &next) {
			event += e.Reason
		}
		polls := queueRecheck(o, &next) > 0
		if got.Message != step.message || event != step.event || polls != step.polls {
			t.Errorf("%s: got %q, the event %q and polling %t", step.name, got.Message, event, polls)
		}
		o.t.Status.Conditions = next.Conditions
	}
}

func TestTenantsTopicNamesNoQueueOfAnotherTenant(t *testing.T) {
	set := &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka"}}
	set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop."}}
	grant, _ := tenancy.For(set, "shop")
	for group, named := range map[string]bool{"shop.workers": true, "billing.workers": false} {
		got := describeBlocked([]nodeapi.BlockedQueue{{Group: group, Message: "create its.dlq"}}, grant)
		if strings.Contains(got, group) != named || strings.Contains(got, "its.dlq") != named {
			t.Errorf("%s: got %q", group, got)
		}
	}
}
