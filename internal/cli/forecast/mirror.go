package forecast

import (
	"fmt"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/operator/mirrorplan"
)

// OfMirror is the plan for a Mirror as a dry run returned it. isNew means that it does not exist yet. observed has no image if
// the cluster is not running.
func OfMirror(m *hwv1alpha1.Mirror, isNew bool, observed mirrorplan.Observed, now time.Time) *Plan {
	rec, l := newRecorder(m.Namespace, m.Spec.ReplicaSetRef.Name), losses{object: idOf(m, m.Name)}
	block := func(reason, message string) {
		rec.plan.Blockers = append(rec.plan.Blockers, Notice{Object: l.object, Reason: reason, Message: message})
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
	rec.assume("the topics that Mirror %s has yet to copy can be created: a plan reads neither its Secrets nor its source", m.Name)
	if observed.Image == nil {
		return rec.finish(nil)
	}
	for topic := range observed.Image.Topics() {
		if spec.TakesOver(topic.Name, mirrorlink.Of(observed.Image, topic.Name)) {
			l.add(true, AccessCut, "topic %s rejects its producers, if the source has it too", topic.Name)
			l.add(spec.Consents(mirrorplan.Topic{Name: topic.Name}, now), RecordsDeleted, "topic %s loses the records that differ from the source's, if the source has it too", topic.Name)
		}
	}
	for _, t := range mirrorplan.Plan(mirrorplan.Input{Spec: spec, Observed: observed, Now: now, Reported: m.Status.Problems}) {
		behind, discards := mirrorplan.Forced(t.Progress, now), spec.Discards(t, now)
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
		case t.Problem != nil && (!t.Linked() || mirrorplan.Stops(t.Problem.Reason)) && !discards:
			block(t.Problem.Reason, fmt.Sprintf("topic %s cannot be promoted as planned: %s", t.Name, t.Problem.Message))
		default:
			rec.step(PromoteTopic, t.Name, fmt.Sprintf("after %s, once the source is idle and the group offsets are copied", Count(int(behind.MissingOffsets), "more offset")))
		}
	}
	plan := rec.finish(nil)
	plan.Losses = l.all
	return plan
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
