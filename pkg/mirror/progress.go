package mirror

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxMarks limits the memory with which the lag is measured.
const maxMarks = 16

// mark is the end of a log at a time.
type mark struct {
	end  ident.Offset
	atMs int64
}

// progress measures how far the copy is behind.
type progress struct {
	// sourceStart and sourceEnd are the source's last known bounds. sourceEnd is -1 until there are any.
	sourceStart, sourceEnd ident.Offset
	// marks has the observations that the local high watermark has not reached yet, oldest first.
	marks []mark
	// completeAtMs is a time at which the source had no record that is not committed here, or 0. Until it is measured,
	// it is estimated from the timestamps of the last records.
	completeAtMs int64
	measured     bool
	// caughtUp is set once a mark was reached under this link.
	caughtUp bool
	// settledAt is since when, and observedAt until when, the source was seen to have nothing more to copy.
	settledAt  *ident.Instant
	observedAt ident.Instant
}

// inherited returns what remains true under another link.
func (p *progress) inherited() progress {
	return progress{sourceStart: p.sourceStart, sourceEnd: p.sourceEnd, completeAtMs: p.completeAtMs, measured: p.measured}
}

// restart forgets that the log was ever complete, because it is about to be copied from the start.
func (p *progress) restart() { *p = progress{sourceStart: p.sourceStart, sourceEnd: p.sourceEnd} }

func (p *progress) estimate(timestampMs int64) {
	if !p.measured {
		p.completeAtMs = max(p.completeAtMs, timestampMs)
	}
}

// bound takes the source's latest offset, and forgets the marks beyond it, which an idle source would never reach again.
// Unlike the high watermark of a fetch, that offset decreases only if the source has lost records (KIP-207).
func (p *progress) bound(end ident.Offset) {
	p.sourceEnd = end
	p.marks = slices.DeleteFunc(p.marks, func(m mark) bool { return m.end > end })
}

// observe takes the source's high watermark, which it had at or after sent.
func (p *progress) observe(sent Time, end ident.Offset, settled bool) {
	if !settled || end != p.sourceEnd {
		p.settledAt = nil
	} else if p.settledAt == nil {
		p.settledAt = &sent.Monotonic
	}
	p.sourceEnd, p.observedAt = end, sent.Monotonic
	if n := len(p.marks); n > 0 && p.marks[n-1].end >= end {
		p.marks[n-1].atMs = sent.WallMillis
		return
	}
	if len(p.marks) == maxMarks { // Dropping every other mark overstates the lag, but never hides any.
		for i := range maxMarks / 2 {
			p.marks[i] = p.marks[2*i]
		}
		p.marks = p.marks[:maxMarks/2]
	}
	p.marks = append(p.marks, mark{end, sent.WallMillis})
}

func (p *progress) committed(highWatermark ident.Offset) {
	n := 0
	for ; n < len(p.marks) && p.marks[n].end <= highWatermark; n++ {
		p.completeAtMs, p.measured, p.caughtUp = p.marks[n].atMs, true, true
	}
	p.marks = p.marks[:copy(p.marks, p.marks[n:])]
}

// MissingHead returns the offsets that the source has before the start of a copy, or nil.
func MissingHead(start, sourceStart, sourceEnd ident.Offset) *nodeapi.OffsetRange {
	if to := min(start, sourceEnd); sourceStart < to {
		return &nodeapi.OffsetRange{From: sourceStart, To: to}
	}
	return nil
}

// Progress returns the fields of the report that do not identify the partition.
func (c *Copier) Progress(now Time) (nodeapi.MirrorPartition, error) {
	local, err := c.log.State()
	if err != nil {
		return nodeapi.MirrorPartition{}, err
	}
	p := &c.progress
	// The source may have been down since the election. A log that is being compared can end with records of its own.
	if p.committed(local.HighWatermark); p.completeAtMs == 0 && local.End > local.Start && c.link.State.Copies() {
		last, _ := c.log.Read(local.End-1, 1)
		for h := range headers(last) {
			p.estimate(min(h.MaxTimestamp, now.WallMillis))
		}
	}
	report := nodeapi.MirrorPartition{
		Problem: c.problem, HighWatermark: local.HighWatermark, SourceEnd: p.sourceEnd, LagMillis: -1, OpenTransactions: local.OpenTransactions,
		Gaps: c.gaps, Empty: local.Start == local.End, LogStart: local.Start,
		MissingHead: MissingHead(local.LatestStart, p.sourceStart, p.sourceEnd),
	}
	if p.completeAtMs > 0 {
		report.LagMillis = max(now.WallMillis-p.completeAtMs, 0)
	}
	if p.settledAt != nil && local.Replicated {
		report.SettledMillis = p.observedAt.Sub(*p.settledAt).Milliseconds()
	}
	switch c.link.State {
	case mirrorlink.Discarding: // A follower may have reported its start after the comparison.
		report.Done = c.aligned == local.End && local.Replicated && report.MissingHead == nil
	case mirrorlink.Checking:
		report.Done = c.aligned == local.End && local.Replicated
	case mirrorlink.Closing: // A follower with an earlier start can have open transactions that this log lacks.
		report.Done = local.OpenTransactions == 0 && local.Replicated && local.StartReplicated
	default:
		report.Done = p.caughtUp && c.problem == nil
	}
	return report, nil
}
