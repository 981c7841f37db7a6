package replicas

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/replication"
)

// corruptionUpdate has the changes to a replica's corrupt records that drain has collected.
type corruptionUpdate struct {
	ranges    []log.Damage
	discarded *log.Refill
	repaired  bool
}

// corruptionReport is what a replica has reported since it was last intact.
type corruptionReport struct {
	mu sync.Mutex // never held with the replica's
	// all covers every corrupt range. Its To is 0 if there was none.
	all       replication.Range
	lost      []nodeapi.OffsetRange
	lastError string
}

// reportCorruption logs the detection and repair of corrupt records, and emits node events for them.
func (r *Replica) reportCorruption(update corruptionUpdate) {
	if len(update.ranges) == 0 && update.discarded == nil && !update.repaired {
		return
	}
	report := &r.corruption
	report.mu.Lock()
	defer report.mu.Unlock()
	logger := r.env.Logger.With("topic", r.topic, "index", r.id.Index, "dir", r.dir)
	for _, d := range update.ranges {
		logger.Error("found corrupt records, which will not be served; the replica copies them from another replica or the bucket",
			"from", d.From, "to", d.To, "error", d.Err)
		if report.all.To == 0 {
			report.all.From = d.From
		}
		report.all = replication.Range{From: min(report.all.From, d.From), To: max(report.all.To, d.To)}
		r.emitCorruption(nodeapi.ReplicaDamaged, replication.Range{From: d.From, To: d.To}, d.String())
	}
	if d := update.discarded; d != nil {
		logger.Warn("truncated the corrupt log, to replicate it again from the leader", "from", d.From, "to", d.To)
	}
	if update.repaired {
		logger.Info("the replica is intact again")
		report.lost, report.lastError = nil, ""
		r.emitCorruption(nodeapi.ReplicaRefilled, report.all, "the replica is intact again")
		report.all = replication.Range{}
	}
}

// reportRepair logs an attempt, and emits a node event if it has changed which offsets are known to be lost.
func (r *Replica) reportRepair(outcome exec.RepairOutcome, source string) {
	report := &r.corruption
	report.mu.Lock()
	defer report.mu.Unlock()
	logger := r.env.Logger.With("topic", r.topic, "index", r.id.Index, "dir", r.dir)
	if outcome.Source == replication.AcceptedLoss {
		logger.Warn("replaced lost records with empty batches, because an administrator accepted the loss",
			"from", outcome.Replaced.From, "to", outcome.Replaced.To)
	} else if outcome.Bytes > 0 {
		logger.Info("replaced corrupt records with a copy", "from", outcome.Replaced.From, "to", outcome.Replaced.To,
			"bytes", outcome.Bytes, "source", source)
	}
	if err := outcome.Err; err != nil && !errors.Is(err, log.ErrRepairMustWait) && err.Error() != report.lastError {
		report.lastError = err.Error()
		logger.Warn("failed to use a copy of corrupt records; retrying", "error", err)
	}
	if !outcome.LostKnown && outcome.Bytes == 0 || report.all.To == 0 {
		return
	}
	lost := reportedRanges(outcome.Lost)
	if slices.Equal(lost, report.lost) {
		return
	}
	report.lost = lost
	if len(lost) > 0 {
		logger.Error("no replica and no bucket has these corrupt records, which can block writes with acks=all; "+
			"restore a copy, or run kubectl highwater accept-loss TOPIC/INDEX", "offsets", lost)
	}
	r.emitCorruption(nodeapi.ReplicaDamaged, report.all, fmt.Sprintf("lost offsets: %v", lost))
}

func reportedRanges(ranges []replication.Range) (reported []nodeapi.OffsetRange) {
	for _, r := range ranges {
		reported = append(reported, nodeapi.OffsetRange(r))
	}
	return nodeapi.LimitRanges(reported)
}

// AcceptLoss starts to replace the lost offsets with empty batches, provided that they are still those that an administrator
// has confirmed, in the form of nodeapi.FormatRanges.
func (r *Replica) AcceptLoss(confirmed string) replication.Code {
	code := replication.NotLeaderOrFollower
	r.do(func(_ ident.Instant, p *exec.Partition) {
		switch lost := reportedRanges(p.Repairer().Lost()); {
		case p.Core().Role() != replication.Leader:
		case len(lost) == 0 || nodeapi.FormatRanges(lost) != confirmed:
			code = replication.OffsetOutOfRange
		default:
			code = replication.None
			p.Repairer().AcceptLoss()
			r.services.repairer.want(r)
		}
	})
	return code
}

// emitCorruption emits a node event. The report's mutex is held.
func (r *Replica) emitCorruption(kind string, offsets replication.Range, message string) {
	r.env.Facts.Add(nodeapi.Fact{
		Kind: kind, Time: r.env.Clock.Wall().UTC(), TopicID: r.id.Topic, Topic: r.topic, Index: r.id.Index,
		Replica: r.env.Config.NodeID, From: offsets.From, To: offsets.To, Lost: r.corruption.lost, Message: message,
	})
}

// suspect queues a check of the segment that an error names. It is for lookups that run outside the mutex.
func (r *Replica) suspect(err error) {
	r.do(func(_ ident.Instant, p *exec.Partition) { p.Scrubber().Suspect(err) })
}
