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
	"github.com/highwater-io/highwater/controllers/internal/stall"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/internal/operator/mirrorplan"
)

// lagInterval paces the writes of a status in which only the lag has changed.
const lagInterval = 30 * time.Second

// patternHint is for a glob that is also a valid regular expression.
const patternHint = "; patterns are regular expressions, such as orders-.*"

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
	}
	c := report.NewConditions(hwv1alpha1.KindMirror, s.Generation, s.Status.Conditions, metav1.NewTime(now.Truncate(time.Second)))
	if c.Set(hwv1alpha1.MirrorAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonAccepted, s.remark); s.rejected != nil {
		c.Set(hwv1alpha1.MirrorAccepted, metav1.ConditionFalse, s.rejected.Reason, s.rejected.Message)
	}
	stall.Delay(c, nil)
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
	var uncopied, stopped, conflicting []mirrorplan.Topic
	for _, t := range s.topics {
		switch {
		case t.Problem == nil:
		case !t.Linked() && (!t.Changes() || interruptsCopy(t.Problem.Reason)):
			uncopied = append(uncopied, t)
		case interruptsCopy(t.Problem.Reason):
			stopped = append(stopped, t)
		case t.Problem.Reason == hwv1alpha1.ReasonConflictingConfig:
			conflicting = append(conflicting, t)
		}
	}
	all := slices.Concat(uncopied, stopped, conflicting)
	for _, t := range all[:min(len(all), hwv1alpha1.MaxMirrorFindings)] {
		f := finding(t, t.Problem.Reason, t.Problem.Message)
		f.Partition = t.Problem.Partition
		findings = append(findings, f)
	}
	return findings
}

// interruptsCopy reports whether a reason of CaughtUp=False means that no records are copied.
func interruptsCopy(reason string) bool {
	return mirrorplan.Stops(reason) && reason != hwv1alpha1.ReasonConflictingConfig
}

func finding(t mirrorplan.Topic, reason, message string) hwv1alpha1.MirrorFinding {
	f := hwv1alpha1.MirrorFinding{Topic: t.Name, Reason: reason, Message: report.Sanitize(message)}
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
	case next.Topics == 0 && !s.listed: // The source's description has arrived after the plan.
		c.Set(hwv1alpha1.MirrorCaughtUp, metav1.ConditionFalse, hwv1alpha1.ReasonPending, "the source's topics are being selected")
	case next.Topics == 0:
		c.Set(hwv1alpha1.MirrorCaughtUp, metav1.ConditionFalse, hwv1alpha1.ReasonNoMatchingTopics,
			"spec.topics matches no topic of the source; correct it, create the topics there, or allow the Mirror's principal to Read and DescribeConfigs them"+patternHint)
	default:
		c.Set(hwv1alpha1.MirrorCaughtUp, metav1.ConditionTrue, hwv1alpha1.ReasonCaughtUp, "")
	}
}

func setPromoted(c *report.Conditions, s *subject) {
	var promoted int
	var waiting []mirrorplan.Topic
	var forced []*mirrorlink.Forced
	var neverCopied []string
	for _, t := range s.topics {
		switch {
		case s.spec.Promotion(t.Name) == "" && t.Link.State != mirrorlink.Closing:
		case t.NeverCopied():
			neverCopied = append(neverCopied, t.Name)
		case t.Link.State != mirrorlink.Promoted:
			waiting = append(waiting, t)
		case t.Link.Forced != nil:
			forced = append(forced, t.Link.Forced)
		default:
			promoted++
		}
	}
	switch {
	case len(waiting) > 0:
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionFalse, hwv1alpha1.ReasonPromoting,
			fmt.Sprintf("%d left; topic %s waits for %s", len(waiting), waiting[0].Name, waiting[0].Awaits))
	case s.Spec.Promotion != nil && !s.knowsTopics():
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionFalse, hwv1alpha1.ReasonPromoting, "waiting for the source to list the selected topics; if it is gone, set the mode to Forced")
	case len(forced)+promoted > 0 && len(forced)+len(neverCopied) > 0:
		var losses []string
		if len(neverCopied) > 0 {
			losses = append(losses, "these topics were never copied: "+mirrorplan.List(neverCopied))
		}
		if len(forced) > 0 {
			losses = append(losses, mirrorplan.DescribeLoss(forced))
		}
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionTrue, hwv1alpha1.ReasonPromotedByForce, strings.Join(losses, "; "))
	case promoted > 0:
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionTrue, hwv1alpha1.ReasonPromoted, "")
	case len(neverCopied) > 0:
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionFalse, hwv1alpha1.ReasonNotRequested, "spec.promotion selects only topics that were never copied: "+mirrorplan.List(neverCopied))
	case s.Spec.Promotion != nil:
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionFalse, hwv1alpha1.ReasonNotRequested, "spec.promotion selects none of the Mirror's topics"+patternHint)
	default:
		c.Set(hwv1alpha1.MirrorPromoted, metav1.ConditionFalse, hwv1alpha1.ReasonNotRequested, "")
	}
}

func gaps(s *subject) (all []hwv1alpha1.MirrorFinding) {
	for _, t := range s.topics {
		if t.Link.Gaps&mirrorlink.SkippedRecords != 0 {
			all = append(all, finding(t, hwv1alpha1.GapRecordsSkipped, "the source deleted records before the copy reached them; the copy starts where the source now does"))
		}
		if t.Link.Gaps&mirrorlink.MissedTombstones != 0 {
			all = append(all, finding(t, hwv1alpha1.GapTombstonesMayBeMissing, "the copy lagged by more than delete.retention.ms while the source compacted the topic, "+
				"so it may have missed deletions and transaction markers; raise that config in the source, and delete the topic here to copy it again"))
		}
	}
	return all[:min(len(all), hwv1alpha1.MaxMirrorFindings)]
}

func statusEvents(m *hwv1alpha1.Mirror, next *hwv1alpha1.MirrorStatus) (events []report.Event) {
	was, is := meta.FindStatusCondition(m.Status.Conditions, hwv1alpha1.MirrorCaughtUp), meta.FindStatusCondition(next.Conditions, hwv1alpha1.MirrorCaughtUp)
	stopped := is.Status == metav1.ConditionFalse && interruptsCopy(is.Reason)
	if stopped && (was == nil || was.Reason != is.Reason) {
		events = append(events, report.Event{Reason: hwv1alpha1.EventMirrorStopped, Warning: true, Key: m.ResourceVersion, Message: is.Reason + ": " + is.Message})
	}
	for _, gap := range next.Gaps {
		if !slices.Contains(m.Status.Gaps, gap) {
			events = append(events, report.Event{Reason: hwv1alpha1.EventMirrorGap, Warning: true, Key: gap.TopicID + gap.Reason, Message: "topic " + gap.Topic + ": " + gap.Message})
		}
	}
	return events
}
