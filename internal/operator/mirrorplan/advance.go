package mirrorplan

import (
	"fmt"
	"math"
	"slices"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/nodeapi"
)

// maxSettledLag is how recently every partition must have heard from the source for a planned promotion.
const maxSettledLag = 3 * time.Second

// discardable are the reasons that spec.resync resolves.
var discardable = []string{hwv1alpha1.ReasonSourceTruncated, hwv1alpha1.ReasonSourceRecreated, hwv1alpha1.ReasonDiverged, hwv1alpha1.ReasonOvertakenByRetention}

// advance decides the next step of a mirrored topic.
func (in Input) advance(t *Topic) {
	t.Progress = in.Progress(t.Local)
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
	if t.reports(discardable...) && in.requestsResync(*t) && !in.Consents(*t, in.Now) {
		t.Problem.Message += "; spec.resync.requestedAt is more than an hour from the current time in UTC, so it does not apply"
	}
	state, mode := t.Link.State, in.Promotion(t.Name)
	t.Awaits = "the copy to catch up"
	switch {
	case state == mirrorlink.Closing:
		if t.Awaits = "its replicas to confirm the end of each log"; done {
			t.enter(mirrorlink.Promoted).PromotedAtMs = in.Now.UnixMilli()
		}
	case mode == hwv1alpha1.PromotionForced:
		t.Awaits = "its replicas to confirm the end of each log"
		t.enter(mirrorlink.Closing).Forced = Forced(t.Progress, in.ReportsAt)
	case in.Discards(*t, in.Now) && t.source != nil && usable(t) == nil:
		next := t.enter(mirrorlink.Discarding)
		next.Resync, next.SourceCluster, next.SourceTopic = in.resync, in.Source.ClusterID, t.source.ID
	case gaps != t.Link.Gaps:
		t.enter(state).Gaps = gaps
	case done && (state == mirrorlink.Discarding || state == mirrorlink.Checking && empty):
		next := t.enter(mirrorlink.Seeding)
		next.SeededAtMs, next.Truncated = in.Now.UnixMilli(), false
	case !t.Link.Truncated && t.reports(hwv1alpha1.ReasonSourceTruncated), t.Link.Truncated && done:
		t.enter(state).Truncated = !t.Link.Truncated
	case in.Consents(*t, in.Now) && done: // It must not cover a later divergence.
		t.enter(state).Resync = in.resync
	case state == mirrorlink.Finishing && mode == "", (state == mirrorlink.Seeding || state == mirrorlink.Checking) && done:
		t.enter(mirrorlink.Copying)
	case !state.Copies(): // The source's retention must not apply before the logs are known to be the same.
	case state == mirrorlink.Copying && mode == hwv1alpha1.PromotionPlanned:
		t.enter(mirrorlink.Finishing)
	default:
		if following := in.follow(t); state == mirrorlink.Finishing {
			if t.Awaits = in.finishingAwaits(t, following); t.Awaits == "" {
				t.Awaits = "its replicas to confirm the end of each log"
				t.enter(mirrorlink.Closing)
			}
		}
	}
}

// reports is true if a partition has a problem with one of the reasons.
func (t *Topic) reports(reasons ...string) bool {
	return slices.ContainsFunc(t.Progress, func(p *nodeapi.MirrorPartition) bool {
		return p != nil && p.Problem != nil && slices.Contains(reasons, p.Problem.Reason)
	})
}

// finishTogether keeps the topics of a planned promotion open until all are ready. A topic that is idle for the quiet period
// proves little while the applications still write to the others.
func (in Input) finishTogether(topics []Topic) {
	planned := func(t Topic) bool {
		return in.Promotion(t.Name) == hwv1alpha1.PromotionPlanned && t.Link.State != mirrorlink.Closing && t.Link.State != mirrorlink.Promoted
	}
	last := slices.IndexFunc(topics, func(t Topic) bool { return planned(t) && !t.Closes() })
	for i, t := range topics {
		if last >= 0 && planned(t) && t.Closes() {
			topics[i].Next, topics[i].Awaits = nil, fmt.Sprintf("topic %s, which waits for %s", topics[last].Name, topics[last].Awaits)
		}
	}
}

func (t *Topic) enter(state mirrorlink.State) *mirrorlink.Link {
	next := t.Link
	next.Serial, next.State = next.Serial+1, state
	t.Next = &next
	return t.Next
}

// finishingAwaits returns "" once nothing of the source is missing. Entering Finishing has reset SettledMillis, so all that it
// relies on was observed after the promotion was requested.
func (in Input) finishingAwaits(t *Topic, following bool) string {
	settled := time.Duration(math.MaxInt64)
	for index, p := range t.Progress {
		switch {
		case p == nil || p.Problem != nil || p.LagMillis < 0 || p.LagMillis > maxSettledLag.Milliseconds():
			return fmt.Sprintf("partition %d to catch up", index)
		case p.OpenTransactions > 0 && p.LagOffsets() == 0:
			return fmt.Sprintf("the open transactions in partition %d to end", index)
		}
		settled = min(settled, time.Duration(p.SettledMillis)*time.Millisecond)
	}
	// The offsets and the partition count must have been read after the quiet period.
	since := settled - in.quietPeriod
	if since < 0 {
		return fmt.Sprintf("the source to receive no record for %s; stop its producers", in.quietPeriod)
	}
	if in.Source != nil && in.hasOtherRevision(in.Name, in.Source.Revision) {
		return "all brokers to receive the current spec from the kubelet"
	}
	if problem := in.GroupsWithin(in.Name, since).Problem; problem != nil {
		return problem.Message
	}
	if !following && t.Problem != nil {
		return "this to be resolved: " + t.Problem.Message
	}
	if !following || in.Now.Sub(in.SourceAt) > since {
		return "the source's partitions and configs to be read once more"
	}
	return ""
}

// Forced returns what a forced promotion may lose, as far as the reports show. They were requested at now or later.
func Forced(progress []*nodeapi.MirrorPartition, now time.Time) *mirrorlink.Forced {
	forced := &mirrorlink.Forced{CompleteAtMs: now.UnixMilli()}
	for _, p := range progress {
		if p == nil || p.LagMillis < 0 {
			forced.CompleteAtMs = 0
		} else {
			forced.CompleteAtMs = min(forced.CompleteAtMs, now.UnixMilli()-p.LagMillis)
		}
		if p != nil {
			forced.MissingOffsets += p.LagOffsets()
		}
	}
	return forced
}

// DescribeLoss describes what the forced promotions of some topics may have lost.
func DescribeLoss(promotions []*mirrorlink.Forced) string {
	missing, completeAt := int64(0), int64(math.MaxInt64)
	for _, f := range promotions {
		missing, completeAt = missing+f.MissingOffsets, min(completeAt, f.CompleteAtMs)
	}
	loss := "the source's latest records may be missing"
	if completeAt > 0 {
		loss = fmt.Sprintf("records written to the source after %s may be missing", time.UnixMilli(completeAt).UTC().Format(time.RFC3339))
	}
	if missing > 0 {
		loss += fmt.Sprintf(", at least %d offsets", missing)
	}
	return loss + "; open transactions are aborted, and one can be committed in only some of its partitions"
}
