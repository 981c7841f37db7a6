package mirrorplan

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Loss returns what a forced promotion may lose, as far as the reports show. They were requested at now or later.
func (t Topic) Loss(now time.Time) *mirrorlink.Forced {
	forced := &mirrorlink.Forced{CompleteAtMs: now.UnixMilli()}
	for _, p := range t.Progress {
		if p == nil || p.LagMillis < 0 {
			forced.CompleteAtMs = 0
		} else {
			forced.CompleteAtMs = min(forced.CompleteAtMs, now.UnixMilli()-p.LagMillis)
		}
		if p != nil {
			forced.MissingOffsets += p.LagOffsets()
		}
	}
	if forced.MidResync = t.Link.State == mirrorlink.Discarding; forced.MidResync {
		forced.CompleteAtMs = 0
	}
	forced.Heads = t.heads[:min(len(t.heads), mirrorlink.MaxHeads)]
	forced.MoreHeads = len(t.heads) - len(forced.Heads)
	return forced
}

// DescribeLoss describes what the forced promotions of some topics may have lost.
func DescribeLoss(promotions []*mirrorlink.Forced) string {
	missing, completeAt := int64(0), int64(math.MaxInt64)
	for _, f := range promotions {
		missing, completeAt = missing+f.MissingOffsets, min(completeAt, f.CompleteAtMs)
	}
	loss := "the source's latest records may be missing"
	if slices.ContainsFunc(promotions, func(f *mirrorlink.Forced) bool { return f.MidResync }) {
		loss = "the promotion interrupts a resync, so any record may be missing"
	} else if completeAt > 0 {
		loss = fmt.Sprintf("records written to the source after %s may be missing", time.UnixMilli(completeAt).UTC().Format(time.RFC3339))
	}
	if missing > 0 {
		loss += fmt.Sprintf(", at least %d offsets", missing)
	}
	return loss + "; open transactions are aborted, and one can be committed in only some of its partitions"
}

const (
	// headFormat follows the topic's name. reportedHead reads it back from the status.
	headFormat = "-%d lacks the source's offsets %d to %d"
	headRemedy = "spec.resync copies the whole partition again; if they are not needed, delete them in the source, " +
		"or wait for its retention"
)

func headOf(p *nodeapi.MirrorPartition) mirrorlink.Head {
	return mirrorlink.Head{Partition: p.Index, From: p.MissingHead.From, To: p.MissingHead.To}
}

func lacksHead(p *nodeapi.MirrorPartition) bool { return p != nil && p.MissingHead != nil }

// missingHeads relies on the status for a partition whose leader has not reached the source. After an election during
// an outage of the source, that is the only record of its start.
func (in Input) missingHeads(t *Topic) (heads []mirrorlink.Head) {
	for index, p := range t.Progress {
		switch {
		case lacksHead(p):
			heads = append(heads, headOf(p))
		case p == nil || p.SourceEnd < 0:
			if h, found := in.reportedHead(t, int32(index)); found {
				heads = append(heads, h)
			}
		}
	}
	return heads
}

func (in Input) reportedHead(t *Topic, index int32) (h mirrorlink.Head, found bool) {
	for _, gap := range in.Status.Gaps {
		if gap.Partition != nil && *gap.Partition == index && gap.TopicID == t.Local.ID.String() {
			_, err := fmt.Sscanf(strings.TrimPrefix(gap.Message, t.Name), headFormat, &h.Partition, &h.From, &h.To)
			h.To++
			return h, err == nil
		}
	}
	return h, false
}

func describeHead(topic string, h mirrorlink.Head) string {
	return topic + fmt.Sprintf(headFormat, h.Partition, h.From, h.To-1)
}

// Gaps returns the ways in which the topic differs from its source, other than by its lag.
func (t Topic) Gaps() (gaps []nodeapi.MirrorProblem) {
	add := func(reason, message string, partition *int32) {
		gaps = append(gaps, nodeapi.MirrorProblem{Reason: reason, Message: message, Partition: partition})
	}
	if forced := t.Link.Forced; forced != nil {
		for _, h := range forced.Heads {
			add(hwv1alpha1.GapRecordsMissing, describeHead(t.Name, h), &h.Partition)
		}
		if forced.MoreHeads > 0 {
			add(hwv1alpha1.GapRecordsMissing, fmt.Sprintf("%d more partitions lack their first records; "+
				"kubectl highwater mirror verify lists them", forced.MoreHeads), nil)
		}
		if t.Link.Recopy {
			add(hwv1alpha1.GapRecordsMissing, "the topic was not copied again after a restore that skipped records", nil)
		}
	} else {
		if t.holes == unlistedHoles {
			add(hwv1alpha1.GapRecordsMissing, unlistedProblem, nil)
		}
		for _, h := range t.heads {
			add(hwv1alpha1.GapRecordsMissing, describeHead(t.Name, h)+"; "+headRemedy, &h.Partition)
		}
	}
	if t.Link.Gaps&mirrorlink.SkippedRecords != 0 {
		add(hwv1alpha1.GapRecordsSkipped,
			"the source deleted records before the copy reached them; the copy starts where the source now does", nil)
	}
	if t.Link.Gaps&mirrorlink.MissedTombstones != 0 {
		add(hwv1alpha1.GapTombstonesMayBeMissing, "the copy lagged by more than delete.retention.ms while the source "+
			"compacted the topic, so it may have missed deletions and transaction markers; raise that config in the "+
			"source, and delete the topic here to copy it again", nil)
	}
	if t.Link.Gaps&(mirrorlink.MissedMarker|mirrorlink.StoppedAtMarker) != 0 {
		add(hwv1alpha1.GapMarkerMissing, "the source has lost a transaction's marker, so the producer's next marker "+
			"decides it here, and read_committed consumers may get aborted records; resync the topic if it has "+
			"stopped, and otherwise delete those in the source", nil)
	}
	return gaps
}

// DescribePromoted describes how promoted topics may differ from their source, and when their retention starts.
func DescribePromoted(topics []Topic) string {
	var forced []*mirrorlink.Forced
	var parts, heads, differing []string
	moreHeads, retentionAtMs := 0, int64(math.MaxInt64)
	for _, t := range topics {
		if f := t.Link.Forced; f != nil {
			forced = append(forced, f)
			moreHeads += f.MoreHeads
			for _, h := range f.Heads {
				heads = append(heads, describeHead(t.Name, h))
			}
		}
		if t.Link.Gaps != 0 || t.Link.Recopy {
			differing = append(differing, t.Name)
		}
		retentionAtMs = min(retentionAtMs, t.Link.RetentionStartsAtMs())
	}
	if len(forced) > 0 {
		parts = append(parts, DescribeLoss(forced))
	}
	if len(heads) > 0 {
		parts = append(parts, listOf(heads, len(heads)+moreHeads))
	}
	if len(differing) > 0 {
		parts = append(parts, "see status.gaps for "+List(differing))
	}
	parts = append(parts, fmt.Sprintf("retention applies from %s, or earlier on a nearly full volume, "+
		"so raise it before then if a group needs longer",
		time.UnixMilli(retentionAtMs).UTC().Format(time.RFC3339)))
	return strings.Join(parts, "; ")
}
