package mirrorplan

import (
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const awaitsReplicas = "its replicas to confirm each log; if kubectl highwater status lists a partition below min ISR, " +
	"restore its brokers or lower min.insync.replicas"

// discardable are the reasons that spec.resync resolves.
var discardable = []string{hwv1alpha1.ReasonSourceTruncated, hwv1alpha1.ReasonSourceRecreated, hwv1alpha1.ReasonDiverged, hwv1alpha1.ReasonOvertakenByRetention}

// advance decides the next step of a mirrored topic.
func (in Input) advance(t *Topic) {
	t.Progress = in.Progress(t.Local)
	t.heads, t.holes = in.missingHeads(t), in.holes[t.Local.ID]
	done, empty, gaps := true, true, t.Link.Gaps
	for index, p := range t.Progress {
		problem := Judge(t.Link, p)
		if Worse(t.Problem, problem) != t.Problem {
			t.Problem = nodeapi.Problemf(problem.Reason, "partition %d: %s", index, problem.Message)
			t.Problem.Partition = new(int32(index))
		}
		if done, empty = done && p != nil && p.Done, empty && p != nil && p.Empty; p != nil {
			gaps |= p.Gaps
		}
	}
	if t.holes == unlistedHoles {
		t.Problem = Worse(t.Problem, nodeapi.Problemf(hwv1alpha1.ReasonRecordsMissing, unlistedProblem))
	}
	if others := len(t.OtherStopped()); others > 0 {
		t.Problem.Message += fmt.Sprintf("; a resync also discards records in %d more of the topic's partitions, which kubectl highwater mirror lists", others)
	}
	if t.Problem != nil && t.needsResync() && in.requestsResync(*t) && !in.Consents(*t, in.Now) {
		t.Problem.Message += "; spec.resync.requestedAt is more than an hour from the current time in UTC, so it does not apply"
	}
	state, mode := t.Link.State, in.Promotion(t.Name)
	t.Awaits = "the copy to catch up"
	switch {
	case state == mirrorlink.Closing:
		if t.Awaits = awaitsReplicas; done {
			t.enter(mirrorlink.Promoted).PromotedAtMs = in.Now.UnixMilli()
		}
	case mode == hwv1alpha1.PromotionForced:
		t.Awaits = awaitsReplicas
		next := t.enter(mirrorlink.Closing)
		next.Forced = t.Loss(in.ReportsAt)
		next.Recopy = t.holes != noHoles || next.Recopy && state == mirrorlink.Discarding // That may not have emptied them.
	case in.Discards(*t, in.Now) && in.canResync(t):
		next := t.enter(mirrorlink.Discarding)
		next.Resync, next.SourceCluster, next.SourceTopic = in.resync, in.Source.ClusterID, t.source.ID
		next.Recopy = next.Recopy || t.holes != noHoles
		if t.reports(hwv1alpha1.ReasonOvertakenByRetention) { // The copy is still stopped, so the resync replaces it.
			next.Gaps &^= mirrorlink.StoppedAtMarker
		}
	case gaps != t.Link.Gaps:
		t.enter(state).Gaps = gaps
	case done && !state.Copies():
		in.startCopy(t, state == mirrorlink.Discarding || empty)
	case !t.Link.Truncated && t.reports(hwv1alpha1.ReasonSourceTruncated), t.Link.Truncated && done:
		t.enter(state).Truncated = !t.Link.Truncated
	case in.Consents(*t, in.Now) && done && !t.needsResync(): // It must not cover a later divergence.
		t.enter(state).Resync = in.resync
	case state == mirrorlink.Finishing && mode == "", state == mirrorlink.Seeding && done:
		t.enter(mirrorlink.Copying)
	case !state.Copies(): // The source's configs must not apply before the logs are known to be the same.
	case state == mirrorlink.Copying && mode == hwv1alpha1.PromotionPlanned:
		t.enter(mirrorlink.Finishing)
	default:
		if following := in.follow(t); state == mirrorlink.Finishing {
			if t.Awaits = in.finishingAwaits(t, following); t.Awaits == "" {
				t.Awaits = awaitsReplicas
				t.enter(mirrorlink.Closing)
			}
		}
	}
	in.undoRemovedOverrides(t)
	if t.inCycle() && state != mirrorlink.Closing {
		t.Problem = nodeapi.Problemf(hwv1alpha1.ReasonMirrorCycle, "this cluster and the source copy the topic from each "+
			"other, so neither accepts producers; set spec.promotion in the Mirror of the cluster that should")
	}
}

// startCopy ends a comparison. The source's configs are set in the same request, so no record arrives before them.
func (in Input) startCopy(t *Topic, seed bool) {
	if !in.describes(t) || !in.sourceIsCurrent() {
		return
	}
	next := t.enter(mirrorlink.Copying)
	next.Truncated = false
	if seed {
		next.State, next.SeededAtMs, next.Recopy = mirrorlink.Seeding, in.Now.UnixMilli(), false
	}
	if in.Consents(*t, in.Now) && !t.needsResync() {
		next.Resync = in.resync
	}
	t.recordSource(next)
	t.Configs = in.configChanges(t)
}

// canResync reports whether the source's description can be pinned. The consent applies once, so it must not be spent on a
// description that predates the problem.
func (in Input) canResync(t *Topic) bool {
	if t.source == nil || usable(t) != nil || !in.sourceIsCurrent() || t.inCycle() {
		return false
	}
	return !t.reports(hwv1alpha1.ReasonSourceRecreated) || !in.pinned(t)
}

// needsResync reports whether a partition has a problem that spec.resync resolves.
func (t *Topic) needsResync() bool {
	return t.reports(discardable...) || slices.ContainsFunc(t.Progress, lacksHead) || t.holes == unlistedHoles
}

// OtherStopped returns the problems of the partitions in which a resync discards records, except for t.Problem. The
// consent covers the whole topic, so the user must see all of them first.
func (t *Topic) OtherStopped() (problems []*nodeapi.MirrorProblem) {
	if t.Problem == nil {
		return nil
	}
	for index, p := range t.Progress {
		shown := t.Problem.Partition != nil && int(*t.Problem.Partition) == index
		if !shown && p != nil && p.Problem != nil && slices.Contains(discardable, p.Problem.Reason) {
			problems = append(problems, nodeapi.Problemf(p.Problem.Reason, "partition %d: %s", index, p.Problem.Message))
		}
	}
	return problems
}

// reports is true if a partition has a problem with one of the reasons.
func (t *Topic) reports(reasons ...string) bool {
	return slices.ContainsFunc(t.Progress, func(p *nodeapi.MirrorPartition) bool {
		return p != nil && p.Problem != nil && slices.Contains(reasons, p.Problem.Reason)
	})
}

func (t *Topic) enter(state mirrorlink.State) *mirrorlink.Link {
	next := t.Link
	next.Serial, next.State = next.Serial+1, state
	t.Next = &next
	return t.Next
}
