package mirror

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// promotedSubject is a Mirror in generation 2 that has promoted its topic orders, and has not reached its source since.
func promotedSubject(t *testing.T, mode hwv1alpha1.PromotionMode) *subject {
	t.Helper()
	m := &hwv1alpha1.Mirror{Spec: hwv1alpha1.MirrorSpec{Promotion: &hwv1alpha1.MirrorPromotion{Mode: mode}}}
	m.Generation = 2
	spec, err := mirrorplan.Parse(m)
	if err != nil {
		t.Fatal(err)
	}
	return &subject{
		Mirror: m, memory: &memory{}, spec: &spec, observed: &mirrorplan.Observed{Image: metadata.Empty()},
		topics: []mirrorplan.Topic{{Name: "orders", Link: mirrorlink.Link{State: mirrorlink.Promoted}}},
	}
}

func wantCondition(t *testing.T, s *subject, kind, reason, text string) {
	t.Helper()
	s.Status = status(s, time.Unix(1, 0))
	if c := meta.FindStatusCondition(s.Status.Conditions, kind); c.Reason != reason || !strings.Contains(c.Message, text) {
		t.Errorf("the condition is %+v, want %s with %q", c, reason, text)
	}
}

func TestPlannedPromotionIsCompleteOnlyOnceTheSelectedTopicsAreKnown(t *testing.T) {
	s := promotedSubject(t, hwv1alpha1.PromotionPlanned)
	s.Status.ListedGeneration = 1
	wantCondition(t, s, hwv1alpha1.MirrorPromoted, hwv1alpha1.ReasonPromoting, "to list the selected topics")
	wantCondition(t, s, hwv1alpha1.MirrorCaughtUp, hwv1alpha1.ReasonPending, "")
	for _, s.listed = range []bool{true, false} { // The source can then be shut down.
		wantCondition(t, s, hwv1alpha1.MirrorPromoted, hwv1alpha1.ReasonPromoted, "")
		wantCondition(t, s, hwv1alpha1.MirrorCaughtUp, hwv1alpha1.ReasonNothingToCopy, "can be deleted")
	}
}

func TestForcedPromotionNeedsNoSourceAndNamesTheTopicsWithoutACopy(t *testing.T) {
	s := promotedSubject(t, hwv1alpha1.PromotionForced)
	s.topics[0].Link.Forced = &mirrorlink.Forced{}
	wantCondition(t, s, hwv1alpha1.MirrorPromoted, hwv1alpha1.ReasonPromotedByForce, "latest records may be missing")
	s.topics = append(s.topics, mirrorplan.Topic{Name: "payments", Problem: &nodeapi.MirrorProblem{Reason: hwv1alpha1.ReasonNeverCopied}})
	wantCondition(t, s, hwv1alpha1.MirrorPromoted, hwv1alpha1.ReasonPromotedByForce, "never copied: payments; the source's latest")
	wantCondition(t, s, hwv1alpha1.MirrorCaughtUp, hwv1alpha1.ReasonNeverCopied, "payments")
	s.topics = s.topics[1:]
	wantCondition(t, s, hwv1alpha1.MirrorPromoted, hwv1alpha1.ReasonNotRequested, "never copied: payments")
}

func TestMirrorThatMatchesNoTopicIsNotCaughtUpUnlessItHasPromotedSome(t *testing.T) {
	for name, c := range map[string]struct {
		listed, promoted  bool
		caughtUp, stalled bool
		reason, text      string
	}{
		"no match":                    {listed: true, stalled: true, reason: hwv1alpha1.ReasonNoMatchingTopics, text: "correct it"},
		"listed after the plan":       {reason: hwv1alpha1.ReasonPending},
		"promoted":                    {listed: true, promoted: true, caughtUp: true, reason: hwv1alpha1.ReasonNothingToCopy},
		"promoted, with a newer spec": {promoted: true, reason: hwv1alpha1.ReasonPending},
	} {
		t.Run(name, func(t *testing.T) {
			s := promotedSubject(t, hwv1alpha1.PromotionPlanned)
			s.listed, s.discovery.source, s.discovery.sourceAt = c.listed, &nodeapi.MirrorSource{}, time.Unix(1, 0)
			if !c.promoted {
				s.topics = nil
			}
			events := statusEvents(s.Mirror, new(status(s, time.Unix(1, 0))))
			wantCondition(t, s, hwv1alpha1.MirrorCaughtUp, c.reason, c.text)
			caughtUp, stalled := meta.IsStatusConditionTrue(s.Status.Conditions, hwv1alpha1.MirrorCaughtUp), meta.IsStatusConditionTrue(s.Status.Conditions, hwv1alpha1.ConditionStalled)
			if caughtUp != c.caughtUp || stalled != c.stalled || (len(events) == 1) != c.stalled {
				t.Errorf("CaughtUp is %t and Stalled is %t, with the events %+v", caughtUp, stalled, events)
			}
		})
	}
}

func TestMirrorIsNotCaughtUpBeforeAPlanHasTheSourcesTopics(t *testing.T) {
	s := promotedSubject(t, hwv1alpha1.PromotionPlanned)
	s.topics[0].Link.State = mirrorlink.Checking // It waits for no group offsets.
	s.discovery.source, s.discovery.sourceAt = &nodeapi.MirrorSource{}, time.Unix(1, 0)
	wantCondition(t, s, hwv1alpha1.MirrorCaughtUp, hwv1alpha1.ReasonPending, "being selected")
	s.listed = true
	wantCondition(t, s, hwv1alpha1.MirrorCaughtUp, hwv1alpha1.ReasonCaughtUp, "")
}

func TestConflictingConfigIsNotReportedAsAStop(t *testing.T) {
	for reason, want := range map[string]int{hwv1alpha1.ReasonConflictingConfig: 0, hwv1alpha1.ReasonDiverged: 1} {
		next := hwv1alpha1.MirrorStatus{Conditions: []metav1.Condition{{Type: hwv1alpha1.MirrorCaughtUp, Status: metav1.ConditionFalse, Reason: reason}}}
		if events := statusEvents(&hwv1alpha1.Mirror{}, &next); len(events) != want {
			t.Errorf("%s: got the events %+v, want %d", reason, events, want)
		}
	}
}

func TestProblemKeepsItsPartitionInTheStatus(t *testing.T) {
	s := promotedSubject(t, hwv1alpha1.PromotionForced)
	s.topics = []mirrorplan.Topic{
		{Name: "billing", Problem: &nodeapi.MirrorProblem{Reason: hwv1alpha1.ReasonTopicExists}},
		{Name: "orders", Problem: &nodeapi.MirrorProblem{Reason: hwv1alpha1.ReasonDiverged, Partition: new(int32(2))}},
	}
	want := []hwv1alpha1.MirrorFinding{{Topic: "billing", Reason: hwv1alpha1.ReasonTopicExists}, {Topic: "orders", Reason: hwv1alpha1.ReasonDiverged, Partition: new(int32(2))}}
	if diff := cmp.Diff(want, status(s, time.Unix(1, 0)).Problems); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestFullListOfProblemsKeepsTheMostImportant(t *testing.T) {
	copying := mirrorlink.Link{Mirror: "from-east", State: mirrorlink.Copying}
	because := func(reason string) *nodeapi.MirrorProblem { return &nodeapi.MirrorProblem{Reason: reason} }
	unreachable := mirrorplan.Topic{Link: copying, Problem: because(hwv1alpha1.ReasonSourceUnreachable)}
	conflicting := mirrorplan.Topic{Link: copying, Problem: because(hwv1alpha1.ReasonConflictingConfig)}
	for name, test := range map[string]struct {
		many, last mirrorplan.Topic
		position   int // of last in the list, or -1
	}{
		"stopped":              {conflicting, unreachable, 0},
		"exists":               {unreachable, mirrorplan.Topic{Problem: because(hwv1alpha1.ReasonTopicExists)}, 0},
		"waits for a broker":   {unreachable, mirrorplan.Topic{Problem: because(hwv1alpha1.ReasonPending)}, 0},
		"creation is rejected": {unreachable, mirrorplan.Topic{Next: &copying, Problem: because(hwv1alpha1.ReasonRefused)}, 0},
		"is being created":     {conflicting, mirrorplan.Topic{Next: &copying, Problem: because(hwv1alpha1.ReasonPending)}, -1},
		"lags":                 {conflicting, mirrorplan.Topic{Link: copying, Problem: because(hwv1alpha1.ReasonLagging)}, -1},
	} {
		t.Run(name, func(t *testing.T) {
			s := promotedSubject(t, hwv1alpha1.PromotionPlanned)
			test.last.Name = "orders"
			s.topics = append(slices.Repeat([]mirrorplan.Topic{test.many}, hwv1alpha1.MaxMirrorFindings), test.last)
			got := status(s, time.Unix(1, 0)).Problems
			position := slices.IndexFunc(got, func(f hwv1alpha1.MirrorFinding) bool { return f.Topic == "orders" })
			if len(got) != hwv1alpha1.MaxMirrorFindings || position != test.position {
				t.Errorf("got %+v, want %d problems with orders at %d", got, hwv1alpha1.MaxMirrorFindings, test.position)
			}
		})
	}
}

func TestEveryReasonOfABrokerIsOneOfCaughtUp(t *testing.T) {
	for _, reason := range []string{
		nodeapi.MirrorPending, nodeapi.MirrorUnreachable, nodeapi.MirrorDenied, nodeapi.MirrorMissing, nodeapi.MirrorRecreated, nodeapi.MirrorTruncated,
		nodeapi.MirrorDiverged, nodeapi.MirrorOvertaken, nodeapi.MirrorInvalid, nodeapi.MirrorLocalError, nodeapi.MirrorRecordsMissing,
	} {
		s := promotedSubject(t, hwv1alpha1.PromotionForced)
		s.topics[0].Problem = &nodeapi.MirrorProblem{Reason: reason}
		wantCondition(t, s, hwv1alpha1.MirrorCaughtUp, reason, "")
	}
}

func TestNoticeIsAnnouncedOnceAndOutlastsTheSource(t *testing.T) {
	s := promotedSubject(t, hwv1alpha1.PromotionForced)
	s.listed, s.notices = true, []hwv1alpha1.MirrorNotice{{Reason: hwv1alpha1.NoticeNotTiered}, {Reason: hwv1alpha1.NoticeOmitted}}
	for _, want := range []int{1, 0} {
		next := status(s, time.Unix(1, 0))
		if events := statusEvents(s.Mirror, &next); len(events) != want || len(next.Notices) != 2 {
			t.Errorf("got the notices %v and the events %v, want 2 and %d", next.Notices, events, want)
		}
		s.Status, s.listed, s.notices = next, false, nil
	}
}

func TestGapOfAPartitionIsAnnouncedOnce(t *testing.T) {
	s := promotedSubject(t, hwv1alpha1.PromotionForced)
	s.topics[0].Link.Forced = &mirrorlink.Forced{Heads: []mirrorlink.Head{{To: 5}}}
	for _, want := range []int{1, 0} {
		next := status(s, time.Unix(1, 0))
		if events := statusEvents(s.Mirror, &next); len(events) != want {
			t.Errorf("got the events %v, want %d", events, want)
		}
		s.Status = next
	}
}
