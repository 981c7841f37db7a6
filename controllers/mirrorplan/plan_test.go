package mirrorplan

import (
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestNewTopicIsCreatedLikeItsSourceAndPinsIt(t *testing.T) {
	w := newWorld("", absent)
	plan := w.plan(t)
	want := mirrorlink.Link{Serial: 1, Mirror: "dr", State: mirrorlink.Seeding, SourceCluster: "east", SourceTopic: sourceID, SeededAtMs: now.UnixMilli()}
	want.Retention.Ms = "1000"
	if !plan.Create || plan.Partitions != 2 || !maps.Equal(plan.Configs, w.source.Topics[0].Configs) || plan.Next == nil || *plan.Next != want {
		t.Errorf("the plan is %+v", plan)
	}
}

func TestTopicIsCreatedOrTakenOverOnlyWhenThatIsSafe(t *testing.T) {
	other := func(w *world) { w.link.Mirror = "other" }
	partitions := func(n int32) edit { return func(w *world) { w.source.Topics[0].Partitions = n } }
	reported := func(w *world) {
		w.reported = []hwv1alpha1.MirrorFinding{{Topic: "orders", Reason: hwv1alpha1.ReasonNotAuthorized}}
	}
	denied := func(w *world) { w.source.Topics[0].Problem = nodeapi.Problemf(nodeapi.MirrorDenied, "denied") }
	for name, c := range map[string]struct {
		world  *world
		next   mirrorlink.State
		reason string
	}{
		"existing":                     {newWorld(""), "", hwv1alpha1.ReasonTopicExists},
		"taken over":                   {newWorld("", takeOver), mirrorlink.Checking, hwv1alpha1.ReasonPending},
		"promoted by another":          {newWorld(mirrorlink.Promoted, other), "", hwv1alpha1.ReasonTopicExists},
		"failback":                     {newWorld(mirrorlink.Promoted, other, takeOver), mirrorlink.Checking, hwv1alpha1.ReasonPending},
		"promoted by this Mirror":      {newWorld(mirrorlink.Promoted, takeOver), "", hwv1alpha1.ReasonTopicExists},
		"failback is complete":         {newWorld(mirrorlink.Promoted, takeOver, planned), "", ""},
		"left over from a failback":    {newWorld(mirrorlink.Promoted, other, takeOver, planned), "", hwv1alpha1.ReasonTopicExists},
		"reported before an outage":    {newWorld("", absent, sourceDown, reported), "", hwv1alpha1.ReasonNotAuthorized},
		"promoted since":               {newWorld(mirrorlink.Promoted, other, takeOver, func(w *world) { w.link.PromotedAtMs = now.UnixMilli() }), "", hwv1alpha1.ReasonTopicExists},
		"old description":              {newWorld("", takeOver, func(w *world) { w.sourceAge = 2 * maxSourceAge }), "", hwv1alpha1.ReasonPending},
		"new, but forced":              {newWorld("", absent, forced), "", hwv1alpha1.ReasonNeverCopied},
		"existing, but forced":         {newWorld("", takeOver, forced), "", hwv1alpha1.ReasonNeverCopied},
		"reported, and forced":         {newWorld("", absent, sourceDown, reported, forced), "", hwv1alpha1.ReasonNeverCopied},
		"linked, and reported":         {newWorld(mirrorlink.Copying, sourceDown, reported), "", hwv1alpha1.ReasonNotAuthorized},
		"resolved on its broker":       {newWorld(mirrorlink.Copying, sourceDown, reported, func(w *world) { w.reported[0].Partition = new(int32(0)) }), "", ""},
		"worded like a broker's":       {newWorld(mirrorlink.Copying, sourceDown, reported, func(w *world) { w.reported[0].Message = "partition 1: denied" }), "", hwv1alpha1.ReasonNotAuthorized},
		"linked, and resolved":         {newWorld(mirrorlink.Copying, reported), "", ""},
		"copied by another":            {newWorld(mirrorlink.Copying, other, takeOver), "", hwv1alpha1.ReasonTopicExists},
		"unreadable link":              {newWorld("OfALaterRelease", takeOver), "", hwv1alpha1.ReasonTopicExists},
		"source with fewer partitions": {newWorld("", takeOver, partitions(1)), "", hwv1alpha1.ReasonSourceMissing},
		"too many partitions":          {newWorld("", absent, partitions(hwv1alpha1.MaxTopicPartitions+1)), "", hwv1alpha1.ReasonInvalidSourceData},
		"not authorized":               {newWorld("", absent, denied), "", hwv1alpha1.ReasonNotAuthorized},
		"silent broker":                {newWorld("", absent, silent), "", hwv1alpha1.ReasonPending},
		"outdated broker":              {newWorld("", takeOver, func(w *world) { w.outdated[1] = true }), "", hwv1alpha1.ReasonBrokersOutdated},
	} {
		plan := c.world.plan(t)
		if nextState(plan) != c.next || reasonOf(plan) != c.reason || plan.Create || plan.Partitions > 0 || len(plan.Configs) > 0 {
			t.Errorf("%s: the plan is %+v", name, plan)
		}
	}
}

func TestPlanHasOnlySelectedAndLinkedTopics(t *testing.T) {
	excluded := func(w *world) { w.spec.Topics.Exclude = []hwv1alpha1.NamePattern{"ord.*"} }
	for name, c := range map[string]struct {
		world *world
		want  int
	}{
		"excluded":              {newWorld("", absent, excluded), 0},
		"internal":              {newWorld("", absent, func(w *world) { w.source.Topics[0].Name = "__cluster_metadata" }), 0},
		"excluded, but linked":  {newWorld(mirrorlink.Copying, excluded), 1},
		"deleted in the source": {newWorld(mirrorlink.Copying, func(w *world) { w.source.Topics = nil }), 1},
	} {
		if topics := c.world.plans(t); len(topics) != c.want {
			t.Errorf("%s: the plan is %+v", name, topics)
		}
	}
}

func TestTopicWithoutACopyIsRememberedWhileTheSourceIsGone(t *testing.T) {
	for _, reason := range []string{hwv1alpha1.ReasonNeverCopied, hwv1alpha1.ReasonPending} {
		w := newWorld("", absent, sourceDown, planned)
		w.reported = []hwv1alpha1.MirrorFinding{{Topic: "orders", Reason: reason, Message: "outdated"}}
		topics := w.plans(t)
		if len(topics) != 1 || topics[0].Changes() || topics[0].Problem.Reason != hwv1alpha1.ReasonPending || topics[0].Problem.Message == "outdated" {
			t.Errorf("after %s, the plan is %+v", reason, topics)
		}
	}
}

func TestTopicFollowsOnlyTheSourceThatItCopies(t *testing.T) {
	changed := map[string]string{"max.message.bytes": "5000"}
	reconfigured := func(w *world) { maps.Copy(w.source.Topics[0].Configs, changed) }
	grown := func(w *world) { w.source.Topics[0].Partitions = 5 }
	for name, c := range map[string]struct {
		world      *world
		partitions int32
		configs    map[string]string
	}{
		"unchanged":         {world: newWorld(mirrorlink.Copying)},
		"config":            {world: newWorld(mirrorlink.Copying, reconfigured), configs: changed},
		"partitions":        {world: newWorld(mirrorlink.Copying, grown), partitions: 5},
		"while seeding":     {world: newWorld(mirrorlink.Seeding, notDone, grown), partitions: 5},
		"source without id": {world: newWorld(mirrorlink.Copying, grown, func(w *world) { w.link.SourceTopic = ident.UUID{} }), partitions: 5},
		"a Topic decides":   {world: newWorld(mirrorlink.Copying, reconfigured, func(w *world) { w.specified = w.source.Topics[0].Configs })},
		"not compared yet":  {world: newWorld(mirrorlink.Checking, notDone, reconfigured, grown)},
		"recreated topic":   {world: newWorld(mirrorlink.Copying, reconfigured, grown, func(w *world) { w.source.Topics[0].ID = ident.UUID{7} })},
		"another cluster":   {world: newWorld(mirrorlink.Copying, reconfigured, grown, func(w *world) { w.source.ClusterID = "west" })},
		"promoted":          {world: newWorld(mirrorlink.Promoted, reconfigured, grown)},
	} {
		if plan := c.world.plan(t); plan.Partitions != c.partitions || !maps.Equal(plan.Configs, c.configs) || plan.Next != nil {
			t.Errorf("%s: the plan is %+v", name, plan)
		}
	}
}

func TestSpecifiedConflictDelaysAPlannedPromotion(t *testing.T) {
	w := newWorld(mirrorlink.Finishing, planned, specifies("cleanup.policy", "delete"), compacted)
	w.step(t, mirrorlink.Finishing) // The link records the source's compaction.
	if plan := w.plan(t); plan.Changes() || reasonOf(plan) != hwv1alpha1.ReasonConflictingConfig || !strings.Contains(plan.Awaits, "cleanup.policy") {
		t.Errorf("the plan is %+v", plan)
	}
	w.source.Topics[0].Configs = map[string]string{"cleanup.policy": "delete", "retention.ms": "1000"}
	w.step(t, mirrorlink.Finishing)
	w.step(t, mirrorlink.Closing)
}

func TestManagedTopicMustNotKeepLessThanItsSource(t *testing.T) {
	for theirs, want := range map[string]string{"999": "", "1000": "", "1001": hwv1alpha1.ReasonConflictingConfig, "-1": hwv1alpha1.ReasonConflictingConfig} {
		w := newWorld(mirrorlink.Copying, specifies("retention.ms", "1000"), func(w *world) { w.source.Topics[0].Configs["retention.ms"] = theirs })
		if got := reasonOf(w.plan(t)); got != want {
			t.Errorf("1000 ms here and %s in the source: got %q, want %q", theirs, got, want)
		}
	}
	for own, want := range map[string]bool{"compact": false, "delete": true, "compact,delete": true} {
		if mirrorlink.KeepsLess("cleanup.policy", own, "compact") != want || mirrorlink.KeepsLess("cleanup.policy", own, "delete,compact") {
			t.Errorf("%s: want %t against compact, and false against both", own, want)
		}
	}
}

func TestTopicReportsItsMostUrgentProblem(t *testing.T) {
	lag := func(index int, millis int64) edit { return func(w *world) { w.partitions[index].LagMillis = millis } }
	for name, c := range map[string]struct {
		world *world
		want  string
	}{
		"caught up":            {newWorld(mirrorlink.Copying, lag(1, 30_000)), ""},
		"lagging":              {newWorld(mirrorlink.Copying, lag(1, 30_001)), hwv1alpha1.ReasonLagging},
		"unknown lag":          {newWorld(mirrorlink.Copying, lag(1, -1)), hwv1alpha1.ReasonLagging},
		"first copy":           {newWorld(mirrorlink.Seeding, notDone), hwv1alpha1.ReasonLagging},
		"no report":            {newWorld(mirrorlink.Copying, silent), hwv1alpha1.ReasonPending},
		"brief outage":         {newWorld(mirrorlink.Copying, stopped(nodeapi.MirrorUnreachable)), ""},
		"long outage":          {newWorld(mirrorlink.Copying, stopped(nodeapi.MirrorUnreachable), lag(1, 30_001)), hwv1alpha1.ReasonSourceUnreachable},
		"truncated, and a lag": {newWorld(mirrorlink.Copying, stopped(nodeapi.MirrorTruncated), lag(0, 30_001)), hwv1alpha1.ReasonSourceTruncated},
	} {
		if plan := c.world.plan(t); reasonOf(plan) != c.want || c.want != "" && !strings.HasPrefix(plan.Problem.Message, "partition 1: ") {
			t.Errorf("%s: the problem is %#v, want %q", name, plan.Problem, c.want)
		}
	}
}

func TestConflictingConfigHidesNoStoppedTopic(t *testing.T) {
	conflict := &nodeapi.MirrorProblem{Reason: hwv1alpha1.ReasonConflictingConfig}
	for reason, want := range map[string]bool{hwv1alpha1.ReasonLagging: true, hwv1alpha1.ReasonSourceUnreachable: false, hwv1alpha1.ReasonTopicExists: false} {
		if got := Worse(conflict, &nodeapi.MirrorProblem{Reason: reason}) == conflict; got != want {
			t.Errorf("it outranks %s: got %t, want %t", reason, got, want)
		}
	}
}

func TestProblemHasAPartitionOnlyIfItsLeaderReportedIt(t *testing.T) {
	denied := func(w *world) { w.source.Topics[0].Problem = nodeapi.Problemf(nodeapi.MirrorDenied, "denied") }
	for name, c := range map[string]struct {
		world *world
		want  *int32
	}{
		"stopped":               {newWorld(mirrorlink.Copying, stopped(nodeapi.MirrorOvertaken)), new(int32(1))},
		"with a lapsed consent": {newWorld(mirrorlink.Copying, stopped(nodeapi.MirrorOvertaken), resync("orders", now.Add(-consentWindow))), new(int32(1))},
		"outranked":             {newWorld(mirrorlink.Copying, silent, denied), nil},
	} {
		if diff := cmp.Diff(c.want, c.world.plan(t).Problem.Partition); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestEveryPartitionThatAResyncTruncatesIsReported(t *testing.T) {
	w := newWorld(mirrorlink.Copying, stopped(nodeapi.MirrorTruncated))
	if plan := w.plan(t); len(plan.OtherStopped()) > 0 {
		t.Errorf("1 stopped partition is reported twice: %v", plan.OtherStopped())
	}
	w.partitions[0].Problem = nodeapi.Problemf(nodeapi.MirrorTruncated, "offsets 5 to 9")
	plan := w.plan(t)
	others := plan.OtherStopped()
	if len(others) != 1 || !strings.HasPrefix(others[0].Message, "partition 1: ") || !strings.Contains(plan.Problem.Message, "in 1 more") {
		t.Errorf("got %q and %v, want both partitions", plan.Problem.Message, others)
	}
}

func TestParseNamesTheInvalidField(t *testing.T) {
	invalid := []hwv1alpha1.NamePattern{"*"}
	quiet := func(d hwv1alpha1.Duration) *hwv1alpha1.MirrorPromotion {
		return &hwv1alpha1.MirrorPromotion{QuietPeriod: &d}
	}
	for want, spec := range map[string]hwv1alpha1.MirrorSpec{
		"spec.topics:":                         {Topics: hwv1alpha1.NameSelector{Exclude: invalid}},
		"spec.groups:":                         {Groups: &hwv1alpha1.NameSelector{Include: invalid}},
		"spec.resync.topics:":                  {Resync: &hwv1alpha1.MirrorResync{Topics: invalid}},
		"spec.promotion.exclude:":              {Promotion: &hwv1alpha1.MirrorPromotion{Exclude: invalid}},
		"spec.promotion.topics:":               {Promotion: &hwv1alpha1.MirrorPromotion{Topics: invalid}},
		`spec.promotion.quietPeriod is "4s"`:   {Promotion: quiet("4s")},
		`spec.promotion.quietPeriod is "61m"`:  {Promotion: quiet("61m")},
		`spec.promotion.quietPeriod is "soon"`: {Promotion: quiet("soon")},
	} {
		if _, err := Parse(&hwv1alpha1.Mirror{Spec: spec}); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("error %v, want %s", err, want)
		}
	}
}

func upstream(ids ...ident.UUID) edit { return func(w *world) { w.source.Topics[0].Upstream = ids } }

func TestEarlyFailbackLeavesThePrimaryWritable(t *testing.T) {
	for _, chain := range []edit{upstream(localID), upstream(ident.UUID{7}, localID)} {
		w := newWorld("", takeOver, chain)
		if plan := w.plan(t); plan.Changes() || reasonOf(plan) != hwv1alpha1.ReasonMirrorCycle {
			t.Errorf("the plan is %+v", plan)
		}
		upstream()(w)
		w.step(t, checking)
	}
}

func TestCopyOfACopyRecordsItsOrigin(t *testing.T) {
	w := newWorld("", takeOver, upstream(ident.UUID{7}, ident.UUID{8}))
	w.step(t, checking)
	w.step(t, copying)
	if diff := cmp.Diff([]ident.UUID{sourceID, {8}}, mirrorlink.ParseUpstream(w.link.Upstream())); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	upstream()(w)
	w.step(t, copying)
	if w.link.Upstream() != sourceID.String() {
		t.Errorf("after the source's promotion, the link is %v", w.link)
	}
}

func TestExistingCycleIsReportedAndEndsWithAPlannedPromotion(t *testing.T) {
	w := newWorld(copying, upstream(localID))
	if plan := w.plan(t); plan.Changes() || reasonOf(plan) != hwv1alpha1.ReasonMirrorCycle {
		t.Errorf("the plan is %+v", plan)
	}
	planned(w)
	for _, state := range []mirrorlink.State{finishing, closing, promoted} {
		w.step(t, state)
	}
	if w.link.Upstream() != "" {
		t.Errorf("a promoted topic has the upstream %s", w.link.Upstream())
	}
	// The primary's records differ only because the standby lags.
	newWorld(checking, upstream(localID), stopped(nodeapi.MirrorDiverged), resync("orders", now)).step(t, "")
}

func TestTopicOfAnEarlierPromotionIsNoProblem(t *testing.T) {
	w := newWorld(promoted, takeOver, promote(hwv1alpha1.PromotionPlanned, "billing"))
	if plan := w.plan(t); plan.Changes() || plan.Problem != nil {
		t.Errorf("in the next step, the plan is %+v", plan)
	}
	w.spec.Promotion, w.link.PromotedAtMs = nil, now.UnixMilli()
	if plan := w.plan(t); plan.Changes() || plan.Problem != nil || w.notice(t, hwv1alpha1.NoticeNotTakenOver) == "" {
		t.Errorf("between 2 steps, the plan is %+v", plan)
	}
}
