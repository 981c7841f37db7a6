package topic

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestFullFollowsTheLeadersReports(t *testing.T) {
	o := created(&cluster.NewTopic{Name: "orders", Partitions: 2, Assignments: [][]int32{{0, 1}, {1, 0}}})
	o.facts = cluster.NewFactBook()
	topic := o.kafkaTopic()
	p0, _ := topic.Partition(0)
	p1, _ := topic.Partition(1)
	second := []nodeapi.FullPartition{{TopicID: topic.ID, Index: 1, LimitBytes: 1 << 30}}
	const full = "1 of 2 partitions rejecting writes at the tenant's size limit of 1Gi: 1;"
	for _, step := range []struct {
		name         string
		status       metav1.ConditionStatus
		warns, polls bool
		change       func()
	}{
		{"a former leader", "", false, false, func() { o.facts.SetReport(p0.Leader, nodeapi.Report{Full: second}) }},
		{"the leader", metav1.ConditionTrue, true, false, func() { o.facts.SetReport(p1.Leader, nodeapi.Report{Full: second}) }},
		{"a restart", metav1.ConditionTrue, false, true, func() { o.facts = cluster.NewFactBook() }},
		{"one response", metav1.ConditionTrue, false, true, func() { o.facts.SetReport(p0.Leader, nodeapi.Report{}) }},
		{"room", metav1.ConditionFalse, false, false, func() { o.facts.SetReport(p1.Leader, nodeapi.Report{}) }},
	} {
		step.change()
		c := report.NewConditions(hwv1alpha1.KindTopic, 1, o.t.Status.Conditions, metav1.Unix(1, 0))
		setFull(c, o)
		var next hwv1alpha1.TopicStatus
		got := c.Get(hwv1alpha1.TopicFull)
		if got.Type != "" {
			meta.SetStatusCondition(&next.Conditions, got)
		}
		warns, polls := len(fullEvents(o.t, &next)) > 0, fullRecheck(o, &next) > 0
		named := strings.HasPrefix(got.Message, full)
		if got.Status != step.status || named != (step.status == metav1.ConditionTrue) || warns != step.warns || polls != step.polls {
			t.Errorf("%s: got %+v, warning %t and polling %t", step.name, got, warns, polls)
		}
		o.t.Status.Conditions = next.Conditions
	}
}
