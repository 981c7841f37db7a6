package mirrorplan

import (
	"fmt"
	"math"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/nodeapi"
)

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
	heads := missingHeads(progress)
	forced.Heads = heads[:min(len(heads), mirrorlink.MaxHeads)]
	forced.MoreHeads = len(heads) - len(forced.Heads)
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

const headRemedy = "spec.resync copies the partition again"

func headOf(p *nodeapi.MirrorPartition) mirrorlink.Head {
	return mirrorlink.Head{Partition: p.Index, From: p.MissingHead.From, To: p.MissingHead.To}
}

func missingHeads(progress []*nodeapi.MirrorPartition) (heads []mirrorlink.Head) {
	for _, p := range progress {
		if p != nil && p.MissingHead != nil {
			heads = append(heads, headOf(p))
		}
	}
	return heads
}

func describeHead(topic string, h mirrorlink.Head) string {
	return fmt.Sprintf("%s-%d lacks the source's offsets %d to %d", topic, h.Partition, h.From, h.To-1)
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
	} else {
		for _, h := range missingHeads(t.Progress) {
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
	if t.Link.Gaps&mirrorlink.MissedMarker != 0 {
		add(hwv1alpha1.GapMarkerMissing, "the source has lost a transaction's marker, so the producer's next marker "+
			"decides it here, and read_committed consumers may get aborted records; delete those in the source", nil)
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
		if t.Link.Gaps != 0 {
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
	parts = append(parts, fmt.Sprintf("retention applies from %s, so raise it before then if a group needs longer",
		time.UnixMilli(retentionAtMs).UTC().Format(time.RFC3339)))
	return strings.Join(parts, "; ")
}
