package partition

import (
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestCompactedFollowsTheBrokersReports(t *testing.T) {
	p := member(0, nil)
	book := cluster.NewFactBook()
	f := facts{p: &p, leftAfter: -1, defaultMinISR: 1}
	policy := func(value string) { f.state.Image = image(1, map[string]string{"cleanup.policy": value}) }
	reports := func(node, replica ident.NodeID, reason, message string) {
		book.SetReport(node, nodeapi.Report{Compaction: []nodeapi.CompactionProblem{{TopicID: topicID, Reason: reason, Replica: replica, Message: message}}})
	}
	const healthy = "NoCompactionProblem: no broker reports a compaction problem"
	long := strings.Repeat("x", 2000)
	truncated := "CompactionFailed: broker 2: " + long[:1011] + "..."
	for _, step := range []struct {
		name  string
		do    func()
		want  string
		warns bool
	}{
		{"not compacted", func() { policy("delete") }, "", false},
		{"compacted", func() { policy("compact,delete") }, healthy, false},
		{"report of a former replica", func() { reports(7, 7, nodeapi.CompactionFailed, "a") }, healthy, false},
		{"held for a former replica", func() { reports(0, 7, nodeapi.TombstonesHeld, "a") }, healthy, false},
		{"held by a former leader", func() { reports(1, 2, nodeapi.TombstonesHeld, "a") }, healthy, false},
		{"unknown reason", func() { reports(0, 0, "New", "a") }, healthy, false},
		{"held", func() { reports(0, 2, nodeapi.TombstonesHeld, "a") }, "TombstonesHeld: broker 0: a", true},
		{"overdue", func() { reports(2, 2, nodeapi.CompactionOverdue, "b") }, "CompactionOverdue: broker 2: b", true},
		{"same reason", func() { reports(1, 1, nodeapi.CompactionOverdue, "c") }, "CompactionOverdue: broker 1: c", false},
		{"no room", func() { reports(1, 1, nodeapi.CompactionNoRoom, "d") }, "CompactionNoRoom: broker 1: d", true},
		{"failed", func() { reports(2, 2, nodeapi.CompactionFailed, long) }, truncated, true},
		{"operator restarts", func() { book, f.state.Image = cluster.NewFactBook(), nil }, truncated, false},
		{"metadata is read", func() { policy("compact") }, truncated, false},
		{"another broker responds", func() { reports(1, 1, nodeapi.CompactionNoRoom, "d") }, truncated, false},
		{"the named broker responds", func() { book.SetReport(2, nodeapi.Report{}) }, "CompactionNoRoom: broker 1: d", true},
		{"resolved while broker 0 is unreachable", func() { book.SetReport(1, nodeapi.Report{}) }, healthy, false},
		{"no longer compacted", func() { reports(1, 1, nodeapi.CompactionNoRoom, "d"); policy("delete") }, "", false},
	} {
		step.do()
		f.told = book
		f.judge([]hwv1alpha1.Partition{p}, true)
		next := status(f)
		var got string
		if c := meta.FindStatusCondition(next.Conditions, hwv1alpha1.PartitionCompacted); c != nil {
			got = c.Reason + ": " + c.Message
		}
		var warnings, wantWarnings []string
		for _, e := range events(&p.Status, &next, f.committed(), &f) {
			if e.Warning && e.Reason == hwv1alpha1.EventCompactionProblem {
				warnings = append(warnings, e.Message)
			}
		}
		if step.warns {
			wantWarnings = []string{step.want}
		}
		if got != step.want || !slices.Equal(warnings, wantWarnings) {
			t.Errorf("%s: condition %q and warnings %q, want %q and %q", step.name, got, warnings, step.want, wantWarnings)
		}
		if !meta.IsStatusConditionTrue(next.Conditions, hwv1alpha1.PartitionReady) {
			t.Errorf("%s: not ready: %+v", step.name, next.Conditions)
		}
		p.Status = next
	}
}
