package status

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/report"
)

func TestAnObstacleThatMayPassStallsOnlyAfterItsDelay(t *testing.T) {
	reject := func(verb findings.Verb, patience time.Duration) func(*Input) {
		return func(in *Input) {
			in.Notes.Rejected = []findings.Rejection{{Write: findings.Write{Verb: verb}, Since: in.Now, Patience: patience}}
			if verb == findings.Expand {
				in.Growth.Rejected = []string{"data-logs-0"}
			}
		}
	}
	lost := func(in *Input) { in.Notes.AddProblem(hwv1alpha1.ReasonVolumeLost, "missing") }
	for name, c := range map[string]struct {
		cause func(*Input)
		delay time.Duration
	}{
		"failed creation":  {reject(findings.Create, report.RetryDelay), report.RetryDelay},
		"failed update":    {reject(findings.Update, report.RetryDelay), report.RetryDelay},
		"failed expansion": {reject(findings.Expand, report.ApplyDelay), report.ApplyDelay},
		"invalid pod":      {reject(findings.Replace, 0), 0},
		"lost volume":      {lost, 0},
		"lost volume during an election": {func(in *Input) {
			lost(in)
			in.State.Reach, in.State.Since, in.Quorum = cluster.NoLeader, in.Now, nil
		}, report.RetryDelay},
		"unaccepted route during a pause": {func(in *Input) {
			in.Notes.ReportPaused("a restart")
			in.Notes.Report(hwv1alpha1.ReasonRouteNotAccepted, "", "waits")
		}, report.RetryDelay},
		"unaccepted route":   {func(in *Input) { in.Notes.Report(hwv1alpha1.ReasonRouteNotAccepted, "", "waits") }, report.RetryDelay},
		"blocked scale-down": {func(in *Input) { in.Notes.Report(hwv1alpha1.ReasonScaleDownBlocked, "", "factor") }, report.ApplyDelay},
		"blocked scale-down while volumes grow": {func(in *Input) {
			if len(in.Growth.InProgress) == 0 {
				in.Growth.InProgress, in.Now = []string{"data-logs-0"}, in.Now.Add(-time.Minute)
				in.RS.Status = Compute(*in)
			}
			in.Notes.Report(hwv1alpha1.ReasonScaleDownBlocked, "", "factor")
		}, report.ApplyDelay},
	} {
		in := healthy()
		start := in.Now
		expect := func(after time.Duration, condition string) {
			t.Helper()
			in.Now = start.Add(after)
			if in.RS.Status = Compute(in); !meta.IsStatusConditionTrue(in.RS.Status.Conditions, condition) {
				t.Errorf("%s: not %s after %s", name, condition, after)
			}
		}
		if c.cause(&in); c.delay > 0 {
			expect(0, hwv1alpha1.ConditionReconciling)
			expect(c.delay-time.Second, hwv1alpha1.ConditionReconciling)
		}
		expect(c.delay, hwv1alpha1.ConditionStalled)
		c.cause(&in) // A restarted operator sees the cause for the first time.
		expect(c.delay, hwv1alpha1.ConditionStalled)
	}
}
