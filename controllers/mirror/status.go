package mirror

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// lagInterval paces the writes of a status in which only the lag has changed.
const lagInterval = 30 * time.Second

func (r *Reconciler) writeStatus(ctx context.Context, s *subject) error {
	if r.Statuses.Behind(s.Mirror) {
		return nil
	}
	s.Status.Conditions = report.OwnConditions(hwv1alpha1.KindMirror, s.Status.Conditions)
	now := time.Now()
	next := status(s, now)
	paced := next
	if now.Sub(s.written) < lagInterval {
		paced.LagRecords = s.Status.LagRecords
	}
	if equality.Semantic.DeepEqual(s.Status, paced) {
		return nil
	}
	if err := r.Events.Write(ctx, hwv1alpha1.KindMirror, s.Mirror, statusEvents(s.Mirror, &next)...); err != nil {
		return err
	}
	s.written = now
	return r.Statuses.Apply(ctx, s.Mirror, &next)
}

// status keeps the counts and findings of the previous one while there is no plan.
func status(s *subject, now time.Time) hwv1alpha1.MirrorStatus {
	next := *s.Status.DeepCopy()
	if next.ObservedGeneration = s.Generation; s.listed {
		next.ListedGeneration = s.Generation
		next.Notices = slices.Clone(s.notices)
		for i, notice := range next.Notices {
			next.Notices[i].Message = report.Sanitize(notice.Message)
		}
	}
	c := report.NewConditions(hwv1alpha1.KindMirror, s.Generation, s.Status.Conditions, metav1.NewTime(now.Truncate(time.Second)))
	next.Guarded = s.guarded
	switch {
	case s.rejected != nil:
		c.Set(hwv1alpha1.MirrorAccepted, metav1.ConditionFalse, s.rejected.Reason, s.rejected.Message)
	case len(s.held) > 0:
		c.Set(hwv1alpha1.MirrorAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld, omission.Message(s.held))
	default:
		c.Set(hwv1alpha1.MirrorAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonAccepted, s.remark)
	}
	report.StallDelay(c, nil)
	unknown := func(reason, message string) {
		c.Set(hwv1alpha1.MirrorCaughtUp, metav1.ConditionUnknown, reason, message)
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionUnknown, reason, message)
	}
	switch {
	case s.spec == nil:
		unknown(hwv1alpha1.ReasonNotAccepted, "")
	case s.observed == nil:
		unknown(hwv1alpha1.ReasonMetadataUnavailable, "the metadata quorum has no leader or is unreachable (see the ReplicaSet)")
	default:
		count(s, &next)
		setCaughtUp(c, s, &next, now)
		setPromoted(c, s)
		next.Problems, next.Gaps = problems(s), gaps(s)
	}
	caughtUp := c.Get(hwv1alpha1.MirrorCaughtUp)
	c.SummarizeMirror(caughtUp.Status == metav1.ConditionFalse && mirrorplan.NeedsAction(caughtUp.Reason))
	next.Conditions = c.Done()
	return next
}

// knowsTopics is false while a changed spec may select topics that the plan lacks. A forced promotion cannot wait for the source.
func (s *subject) knowsTopics() bool {
	return s.listed || s.Status.ListedGeneration == s.Generation || s.Spec.Promotion != nil && s.Spec.Promotion.Mode == hwv1alpha1.PromotionForced
}

func count(s *subject, next *hwv1alpha1.MirrorStatus) {
	next.Topics, next.PromotedTopics, next.Partitions, next.CaughtUpPartitions, next.LagRecords = 0, 0, 0, 0, 0
	for _, t := range s.topics {
		if t.Link.State == mirrorlink.Promoted {
			next.PromotedTopics++
		} else if t.Link.ReadOnly() {
			next.Topics++
		}
		for _, p := range t.Progress {
			if next.Partitions++; mirrorplan.Judge(t.Link, p) == nil {
				next.CaughtUpPartitions++
			} else if p != nil {
				next.LagRecords += p.LagOffsets()
			}
		}
	}
}

// problems lists the topics without a copy first. A restart or a changed spec discards the source's description. If the source
// is gone by then, the status is the only record of these topics, and a forced promotion must still name them.
func problems(s *subject) (findings []hwv1alpha1.MirrorFinding) {
	var uncopied, stopped, continuing []mirrorplan.Topic
	for _, t := range s.topics {
		switch {
		case t.Problem == nil:
		case !t.Linked() && (!t.Changes() || mirrorplan.Interrupts(t.Problem.Reason)):
			uncopied = append(uncopied, t)
		case mirrorplan.Interrupts(t.Problem.Reason):
			stopped = append(stopped, t)
		case mirrorplan.Stops(t.Problem.Reason):
			continuing = append(continuing, t)
		}
	}
	all := slices.Concat(uncopied, stopped, continuing)
	for _, t := range all[:min(len(all), hwv1alpha1.MaxMirrorFindings)] {
		findings = append(findings, finding(t, *t.Problem))
	}
	return findings
}

func finding(t mirrorplan.Topic, p nodeapi.MirrorProblem) hwv1alpha1.MirrorFinding {
	f := hwv1alpha1.MirrorFinding{Topic: t.Name, Partition: p.Partition, Reason: p.Reason, Message: report.Sanitize(p.Message)}
	if t.Local != nil {
		f.TopicID = t.Local.ID.String()
	}
	return f
}

func setCaughtUp(c *report.Conditions, s *subject, next *hwv1alpha1.MirrorStatus, now time.Time) {
	var worst *nodeapi.MirrorProblem
	if len(s.observed.Outdated) > 0 {
		worst = mirrorplan.OutdatedProblem(*s.observed)
	}
	// The source of a Mirror whose topics are all promoted may be gone for good.
	finished := next.Topics == 0 && next.PromotedTopics > 0 && s.knowsTopics()
	if source, at, problem := s.discovery.result(s.source.config.Revision); !finished && (source == nil || now.Sub(at) > mirrorplan.MaxLag+discoveryInterval) {
		worst = mirrorplan.Worse(worst, problem)
	}
	for _, t := range s.topics {
		if mirrorplan.Worse(worst, t.Problem) != worst {
			worst = nodeapi.Problemf(t.Problem.Reason, "topic %s: %s", t.Name, t.Problem.Message)
		}
	}
	groups := s.observed.GroupsWithin(s.Name, mirrorplan.MaxLag)
	if next.ActiveGroups = 0; s.isIn(mirrorlink.Seeding, mirrorlink.Copying, mirrorlink.Finishing) {
		worst, next.ActiveGroups = mirrorplan.Worse(worst, groups.Problem), int32(groups.Active)
	}
	switch {
	case s.rejected != nil && !finished:
		c.Set(hwv1alpha1.MirrorCaughtUp, metav1.ConditionUnknown, hwv1alpha1.ReasonNotAccepted, "")
	case worst != nil:
		c.SetReported(hwv1alpha1.MirrorCaughtUp, worst.Reason, worst.Message)
	case finished:
		c.Set(hwv1alpha1.MirrorCaughtUp, metav1.ConditionTrue, hwv1alpha1.ReasonNothingToCopy, "all topics are promoted, so the Mirror can be deleted")
	case !s.listed: // The source's description has arrived after the plan.
		c.Set(hwv1alpha1.MirrorCaughtUp, metav1.ConditionFalse, hwv1alpha1.ReasonPending, "the source's topics are being selected")
	case next.Topics == 0:
		c.Set(hwv1alpha1.MirrorCaughtUp, metav1.ConditionFalse, hwv1alpha1.ReasonNoMatchingTopics,
			"spec.topics matches no topic of the source; correct it, create the topics there, or allow the Mirror's principal to Read and DescribeConfigs them"+mirrorplan.PatternHint)
	default:
		c.Set(hwv1alpha1.MirrorCaughtUp, metav1.ConditionTrue, hwv1alpha1.ReasonCaughtUp, noticesHint(next.Notices))
	}
}

func noticesHint(notices []hwv1alpha1.MirrorNotice) string {
	if len(notices) == 0 {
		return ""
	}
	var reasons []string
	for _, notice := range notices {
		reasons = append(reasons, notice.Reason)
	}
	return "see status.notices: " + strings.Join(reasons, ", ")
}

func setPromoted(c *report.Conditions, s *subject) {
	var promoted, waiting []mirrorplan.Topic
	var neverCopied []string
	for _, t := range s.topics {
		switch {
		case s.spec.Promotion(t.Name) == "" && t.Link.State != mirrorlink.Closing:
		case t.NeverCopied():
			neverCopied = append(neverCopied, t.Name)
		case t.Link.State != mirrorlink.Promoted:
			waiting = append(waiting, t)
		default:
			promoted = append(promoted, t)
		}
	}
	switch {
	case len(waiting) > 0:
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionFalse, hwv1alpha1.ReasonPromoting, s.spec.DescribeWait(waiting))
	case s.Spec.Promotion != nil && !s.knowsTopics():
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionFalse, hwv1alpha1.ReasonPromoting, "waiting for the source to list the selected topics; if it is gone, set the mode to Forced")
	case len(promoted) > 0 && len(neverCopied) > 0:
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionTrue, hwv1alpha1.ReasonPromotedByForce,
			fmt.Sprintf("these topics were never copied: %s; %s",
				mirrorplan.List(neverCopied), mirrorplan.DescribePromoted(promoted)))
	case slices.ContainsFunc(promoted, func(t mirrorplan.Topic) bool { return t.Link.Forced != nil }):
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionTrue, hwv1alpha1.ReasonPromotedByForce,
			mirrorplan.DescribePromoted(promoted))
	case len(promoted) > 0:
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionTrue, hwv1alpha1.ReasonPromoted,
			mirrorplan.DescribePromoted(promoted))
	case len(neverCopied) > 0:
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionFalse, hwv1alpha1.ReasonNotRequested, "spec.promotion selects only topics that were never copied: "+mirrorplan.List(neverCopied))
	case s.Spec.Promotion != nil:
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionFalse, hwv1alpha1.ReasonNotRequested, "spec.promotion selects none of the Mirror's topics"+mirrorplan.PatternHint)
	default:
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionFalse, hwv1alpha1.ReasonNotRequested, "")
	}
}

func gaps(s *subject) (all []hwv1alpha1.MirrorFinding) {
	for _, t := range s.topics {
		for _, gap := range t.Gaps() {
			all = append(all, finding(t, gap))
		}
	}
	return all[:min(len(all), hwv1alpha1.MaxMirrorFindings)]
}

// warnedNotices are likely to be mistakes.
var warnedNotices = []string{hwv1alpha1.NoticeUnmatchedPattern, hwv1alpha1.NoticeNotTiered, hwv1alpha1.NoticeConfigReplaced}

func statusEvents(m *hwv1alpha1.Mirror, next *hwv1alpha1.MirrorStatus) (events []report.Event) {
	was, is := meta.FindStatusCondition(m.Status.Conditions, hwv1alpha1.MirrorCaughtUp), meta.FindStatusCondition(next.Conditions, hwv1alpha1.MirrorCaughtUp)
	stopped := is.Status == metav1.ConditionFalse && mirrorplan.Interrupts(is.Reason)
	if stopped && (was == nil || was.Reason != is.Reason) {
		events = append(events, report.Event{Reason: hwv1alpha1.EventMirrorStopped, Warning: true, Key: m.ResourceVersion, Message: is.Reason + ": " + is.Message})
	}
	for _, n := range next.Notices {
		if slices.Contains(warnedNotices, n.Reason) && !slices.Contains(m.Status.Notices, n) {
			events = append(events, report.Event{
				Reason: hwv1alpha1.EventMirrorNotice, Warning: true, Key: n.Message, Message: n.Reason + ": " + n.Message,
			})
		}
	}
	for _, gap := range next.Gaps {
		announced := func(f hwv1alpha1.MirrorFinding) bool { return f.TopicID == gap.TopicID && f.Reason == gap.Reason }
		if !slices.ContainsFunc(m.Status.Gaps, announced) {
			events = append(events, report.Event{Reason: hwv1alpha1.EventMirrorGap, Warning: true, Key: gap.TopicID + gap.Reason, Message: "topic " + gap.Topic + ": " + gap.Message})
		}
	}
	return events
}
