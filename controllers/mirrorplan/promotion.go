package mirrorplan

import (
	"fmt"
	"math"
	"slices"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
)

// maxSettledLag is how recently every partition must have heard from the source for a planned promotion.
const maxSettledLag = 3 * time.Second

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

// finishingAwaits returns "" once nothing of the source is missing. Entering Finishing has reset SettledMillis, so all that it
// relies on was observed after the promotion was requested. A Highwater source returns the final group offsets only while
// __consumer_offsets has its min ISR.
func (in Input) finishingAwaits(t *Topic, following bool) string {
	if t.holes == unlistedHoles {
		return "a resync, because " + unlistedText
	}
	settled := time.Duration(math.MaxInt64)
	for index, p := range t.Progress {
		switch {
		case p == nil || p.Problem != nil || p.LagMillis < 0 || p.LagMillis > maxSettledLag.Milliseconds():
			return fmt.Sprintf("partition %d to catch up", index)
		case p.MissingHead != nil:
			return fmt.Sprintf("a resync, because %s", describeHead(t.Name, headOf(p)))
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
	if !following && t.Problem != nil {
		return "this to be resolved: " + t.Problem.Message
	}
	t.settled = true
	if in.Source != nil && in.hasOtherRevision(in.Name, in.Source.Revision) {
		return "all brokers to receive the current spec from the kubelet"
	}
	if problem := in.GroupsWithin(in.Name, since).Problem; problem != nil {
		return problem.Message
	}
	if !following || in.Now.Sub(in.SourceAt) > since {
		return "the source's partitions and configs to be read once more"
	}
	return ""
}

// DescribeWait names the topics that delay a promotion, and what the one with the most urgent problem waits for.
func (s Spec) DescribeWait(waiting []Topic) string {
	delaying := slices.DeleteFunc(slices.Clone(waiting), func(t Topic) bool {
		return t.settled || t.Link.State == mirrorlink.Closing || s.Promotion(t.Name) != hwv1alpha1.PromotionPlanned
	})
	first := waiting[0]
	var names []string
	for i, t := range delaying {
		names = append(names, t.Name)
		if i == 0 || Worse(first.Problem, t.Problem) != first.Problem {
			first = t
		}
	}
	message := fmt.Sprintf("%d left; topic %s waits for %s", len(waiting), first.Name, first.Awaits)
	if len(delaying) > 0 && len(delaying) < len(waiting) {
		message += "; to promote the others now, list these in spec.promotion.exclude: " + List(names)
	}
	return message
}
