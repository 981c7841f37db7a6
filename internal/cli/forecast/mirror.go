package forecast

import (
	"fmt"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// OfMirror is the plan for a Mirror as a dry run returned it. isNew means that it does not exist yet. observed has no image if
// the cluster is not running.
func OfMirror(m *hwv1alpha1.Mirror, isNew bool, observed mirrorplan.Observed, now time.Time) *Plan {
	rec, l := newRecorder(m.Namespace, m.Spec.ReplicaSetRef.Name), losses{object: idOf(m, m.Name)}
	block := func(reason, message string) {
		rec.plan.Blockers = append(rec.plan.Blockers, Notice{Object: l.object, Reason: reason, Message: message})
	}
	m, held := omission.Mirror(m)
	if len(held) > 0 {
		block(hwv1alpha1.ReasonOmissionHeld, omission.Message(held))
	}
	spec, err := mirrorplan.Parse(m)
	if err != nil {
		block(hwv1alpha1.ReasonInvalidSpec, err.Error())
		return rec.finish(nil)
	}
	if isNew {
		rec.step(CreateMirror, m.Name, describeSelection(m.Spec))
		rec.stageOpen = false
	}
	rec.assume("the topics that Mirror %s has yet to copy can be created: a plan reads neither its Secrets nor its source's topics", m.Name)
	if observed.Image == nil {
		if m.Spec.Promotion != nil {
			rec.plan.Clients = UncheckedClients(m, "ReplicaSet %s is not running; plan again when it is", m.Spec.ReplicaSetRef.Name)
		}
		return rec.finish(nil)
	}
	for topic := range observed.Image.Topics() {
		if spec.TakesOver(topic.Name, mirrorlink.Of(observed.Image, topic.Name)) {
			l.add(true, AccessCut, "topic %s rejects its producers, if the source has it too", topic.Name)
			l.add(spec.Consents(mirrorplan.Topic{Name: topic.Name}, now), RecordsDeleted, "topic %s loses the records that differ from the source's, if the source has it too", topic.Name)
		}
	}
	topics := mirrorplan.Plan(mirrorplan.Input{Spec: spec, Observed: observed, Now: now, Reported: m.Status.Problems})
	if !isNew {
		for _, notice := range mirrorNotices(spec, topics) {
			rec.plan.Warnings = append(rec.plan.Warnings,
				Notice{Object: l.object, Reason: notice.Reason, Message: notice.Message})
		}
	}
	for _, t := range topics {
		behind, discards := t.Loss(now), spec.Discards(t, now)
		if discards {
			l.add(true, RecordsDeleted, "topic %s is resynchronized: %s", t.Name, t.Problem.Message)
		}
		switch mode := spec.Promotion(t.Name); {
		case mode == "" || t.Link.State == mirrorlink.Closing || t.Link.State == mirrorlink.Promoted:
		case t.NeverCopied():
			l.add(true, RecordsLeftBehind, "topic %s was never copied", t.Name)
		case mode == hwv1alpha1.PromotionForced:
			rec.step(PromoteTopic, t.Name, "without waiting for the source")
			l.add(true, RecordsLeftBehind, "topic %s: %s", t.Name, mirrorplan.DescribeLoss([]*mirrorlink.Forced{behind}))
			for _, o := range t.Link.Overrides(topicconfig.In(observed.Image, t.Name)) {
				l.add(true, RecordsDeleted, "topic %s loses records that its source keeps, unless its Topic or Partition "+
					"no longer sets this: %s", t.Name, o)
			}
		case blocksPromotion(t) && !discards:
			block(t.Problem.Reason, fmt.Sprintf("topic %s cannot be promoted as planned: %s; "+
				"spec.promotion.exclude lets the others proceed", t.Name, t.Problem.Message))
		default:
			rec.step(PromoteTopic, t.Name, fmt.Sprintf("after %s, once the source is idle and the group offsets are copied", Count(int(behind.MissingOffsets), "more offset")))
		}
	}
	plan := rec.finish(nil)
	plan.Losses = l.all
	return plan
}

// blocksPromotion is false for a copy in a cycle, which a planned promotion ends.
func blocksPromotion(t mirrorplan.Topic) bool {
	if t.Problem == nil {
		return false
	}
	return !t.Linked() || mirrorplan.Stops(t.Problem.Reason) && t.Problem.Reason != hwv1alpha1.ReasonMirrorCycle
}

// mirrorNotices returns the patterns that match none of the Mirror's topics, and what to check before a promotion.
func mirrorNotices(spec mirrorplan.Spec, topics []mirrorplan.Topic) (notices []hwv1alpha1.MirrorNotice) {
	add := func(reason, message string) {
		notices = appendNew(notices, hwv1alpha1.MirrorNotice{Reason: reason, Message: message})
	}
	if unmatched := spec.Unmatched(nodeapi.MirrorOmitted{}, topics); len(unmatched) > 0 {
		add(hwv1alpha1.NoticeUnmatchedPattern, "nothing matches "+mirrorplan.List(unmatched)+mirrorplan.PatternHint)
	}
	if spec.Spec.Promotion == nil {
		return notices
	}
	for _, notice := range spec.Status.Notices {
		add(notice.Reason, notice.Message)
	}
	for _, t := range topics {
		if t.Link.ReadOnly() && spec.Promotion(t.Name) != "" {
			for _, gap := range t.Gaps() {
				add(gap.Reason, fmt.Sprintf("topic %s: %s", t.Name, gap.Message))
			}
		}
	}
	return notices
}

// describeSelection has patterns instead of names, because a plan does not read the source.
func describeSelection(spec hwv1alpha1.MirrorSpec) string {
	groups := "all groups"
	if spec.Groups != nil {
		groups = describeSelector("groups", *spec.Groups)
	}
	return fmt.Sprintf("copies %s and the offsets of %s from %s", describeSelector("topics", spec.Topics), groups, mirrorplan.List(spec.Source.BootstrapServers))
}

func describeSelector(noun string, s hwv1alpha1.NameSelector) string {
	switch {
	case len(s.Include) == 0:
		return "no " + noun
	case len(s.Exclude) == 0:
		return fmt.Sprintf("%s %s", noun, s.Include)
	}
	return fmt.Sprintf("%s %s except %s", noun, s.Include, s.Exclude)
}
