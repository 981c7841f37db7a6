package exec

import (
	"errors"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Repairer is the part of a Partition that replaces corrupt records with copies from other replicas or the bucket, in any
// role. pkg/replication/corruption.go describes the protocol. The caller drives one attempt at a time:
//
//	for request, ok := r.Begin(...); ok; request, ok = r.Next() {
//		send the request, without the mutex
//		if repair := r.Receive(now, response); repair != nil {
//			r.Written(now, repair.Write()) // Write runs without the mutex
//		}
//	}
//	outcome := r.End()
//
// An attempt ends once it has replaced one run of offsets, or has queried every source for every corrupt offset. After
// AcceptLoss, a search that ends without a copy has one more request, for replication.AcceptedLoss. Its response is ignored.
type Repairer struct {
	log     *log.Log
	core    *replication.Replica
	health  *health
	flusher *Flusher

	attempt *repairAttempt // from Begin to End
	// mustCopyAgain is set if the last attempt found no copy but the leader's, which does not fit into this log.
	mustCopyAgain bool
	// foundNoCopy is set from when every source has responded without a usable copy until the log is intact.
	foundNoCopy bool
	// lost has what the last attempt found lost, and accepted what an administrator has agreed to lose. Both apply only
	// to lostEpoch, the leader epoch in which that attempt began.
	lost, accepted []replication.Range
	lostEpoch      ident.Epoch
}

// repairAttempt is the state of one attempt. search is nil once it needs no further response, and repair until it has a copy.
type repairAttempt struct {
	options log.CleanOptions
	epoch   ident.Epoch
	search  *replication.CopySearch
	request CopyRequest
	repair  *log.Repair
	outcome RepairOutcome
	// rejectedLeader is set if the leader has a copy that does not fit into this log.
	rejectedLeader bool
	// accepted is taken from the Repairer, so that only a search that began after the acceptance uses it.
	accepted []replication.Range
}

// RepairOutcome describes an attempt.
type RepairOutcome struct {
	// Replaced has the offsets that Bytes from Source have replaced. It is empty if there were none.
	Replaced replication.Range
	Source   ident.NodeID
	Bytes    int64
	// Lost has the offsets that neither a replica nor the bucket has. Only a leader queries both, so only a leader can set
	// LostKnown, and only if all have responded.
	Lost      []replication.Range
	LostKnown bool
	// Err is the last reason why a copy was not used.
	Err error
}

// Begin starts an attempt and returns its first request, if there is one. inBucket specifies that the partition is uploaded.
func (r *Repairer) Begin(inBucket bool, options log.CleanOptions) (CopyRequest, bool) {
	a := &repairAttempt{options: options, epoch: r.core.LeaderEpoch(), accepted: r.accepted}
	r.attempt, r.accepted = a, nil
	if m := r.core.Metadata(); !r.health.usable() || len(m.Replicas) == 0 || m.Held {
		return CopyRequest{}, false
	}
	var ranges []replication.Range
	for _, d := range r.log.Damage() {
		// The end of any other log may have diverged, and a copy could hide that. It is discardable instead.
		if d.To < r.log.EndOffset() || r.core.Role() == replication.Leader {
			ranges = append(ranges, replication.Range{From: d.From, To: d.To})
		}
	}
	sources := r.core.CopySources()
	if inBucket && r.core.Role() == replication.Leader {
		sources = append(sources, replication.Bucket)
	}
	a.outcome.LostKnown = r.core.Role() == replication.Leader
	a.search = replication.NewCopySearch(ranges, sources)
	return r.Next()
}

// Next returns the attempt's next request, if there is one.
func (r *Repairer) Next() (CopyRequest, bool) {
	a := r.attempt
	if a.search == nil {
		return CopyRequest{}, false
	}
	source, from, ok := a.search.Next()
	if a.repair != nil {
		from = a.repair.Next()
	} else if lost := r.acceptedRange(); !ok && lost.From < lost.To {
		source, from, ok = replication.AcceptedLoss, lost.From, true
	}
	a.request = CopyRequest{Source: source, From: from, LeaderEpoch: ident.UnknownEpoch}
	if source == r.core.CurrentLeader() && r.core.MatchesLeader() {
		a.request.LeaderEpoch = r.core.LeaderEpoch()
	}
	return a.request, ok
}

// Receive takes the response to the last request. If it returns a repair, the caller calls its Write and then Written.
func (r *Repairer) Receive(now ident.Instant, response CopyResponse) *log.Repair {
	a := r.attempt
	offered := response.Code == replication.None && len(response.Batches) > 0
	response.Matched = a.request.LeaderEpoch == r.core.LeaderEpoch() && r.core.MatchesLeader()
	switch {
	case !r.health.usable():
		r.finish(now, log.ErrClosed)
	case a.request.Source == replication.AcceptedLoss:
		r.replaceLost(now)
	case a.repair != nil:
		if !offered || a.repair.Accept(response.Copy) != nil {
			a.repair.Stop()
		}
	case offered:
		r.beginRepair(now, response.Copy)
	case response.Code == replication.None && response.LacksBelow > a.request.From:
		a.search.Lacks(response.LacksBelow)
	default:
		a.search.Silent()
	}
	return a.repair
}

// Lost returns the offsets that this leader's last attempt found no source to have.
func (r *Repairer) Lost() []replication.Range {
	if !r.leadsIn(r.lostEpoch) || !r.log.Damaged() {
		return nil
	}
	return r.lost
}

// AcceptLoss lets the next attempts replace the offsets of Lost with empty batches. Each of them first queries every source
// again. The acceptance ends if a source is silent, or with the leader epoch.
func (r *Repairer) AcceptLoss() { r.accepted = r.Lost() }

func (r *Repairer) leadsIn(e ident.Epoch) bool {
	return r.core.Role() == replication.Leader && r.core.LeaderEpoch() == e
}

// acceptedRange returns the first offsets that are accepted and that the current search has found lost, or an empty range.
func (r *Repairer) acceptedRange() replication.Range {
	lost, known := r.attempt.search.Lost()
	if !known || !r.leadsIn(r.lostEpoch) {
		return replication.Range{}
	}
	for _, l := range lost {
		for _, accepted := range r.attempt.accepted {
			if both := (replication.Range{From: max(l.From, accepted.From), To: min(l.To, accepted.To)}); both.From < both.To {
				return both
			}
		}
	}
	return replication.Range{}
}

// replaceLost starts a repair that has empty batches instead of a copy.
func (r *Repairer) replaceLost(now ident.Instant) {
	a, lost := r.attempt, r.acceptedRange()
	if lost.From == lost.To {
		r.finish(now, nil)
	} else if r.openRepair(now) {
		if err := a.repair.AcceptLoss(lost.To); err != nil {
			a.repair.Abandon()
			a.search, a.repair, a.outcome.Err = nil, nil, err
		}
	}
}

// openRepair begins a repair at the requested offset, or else ends the search.
func (r *Repairer) openRepair(now ident.Instant) bool {
	a := r.attempt
	var err error
	a.repair, err = r.log.BeginRepair(a.request.From, a.options)
	if a.repair == nil {
		if errors.Is(err, log.ErrRepairMustWait) {
			r.flusher.request()
		}
		r.finish(now, err)
	}
	return a.repair != nil
}

// beginRepair starts to use the first copy of an attempt.
func (r *Repairer) beginRepair(now ident.Instant, c log.Copy) {
	a := r.attempt
	if !r.openRepair(now) {
		return
	}
	err := a.repair.Accept(c)
	if err == nil {
		return
	}
	a.repair.Abandon()
	a.repair = nil
	a.outcome.Err = err
	switch {
	case errors.Is(err, log.ErrOtherHistory):
		a.search.Lacks(replication.NoMoreOffsets)
	case errors.Is(err, log.ErrOtherCompaction):
		a.search.Unusable()
	default: // The copy itself is corrupt.
		a.search.Silent()
		return
	}
	a.rejectedLeader = a.rejectedLeader || c.Matched
}

// Written takes the result of Write.
func (r *Repairer) Written(now ident.Instant, writeErr error) {
	if writeErr != nil || r.attempt.repair.Complete() {
		r.finish(now, writeErr)
	}
}

// finish ends the search early. It installs the repair in progress unless there is an error.
func (r *Repairer) finish(now ident.Instant, err error) {
	a := r.attempt
	if repair := a.repair; repair != nil {
		if !r.health.usable() {
			err = log.ErrClosed
		}
		var done bool
		done, err = repair.End(err)
		if done {
			r.replaced(repair)
		}
	}
	a.search, a.repair = nil, nil
	a.outcome.Err = err
	switch {
	case err == nil, !r.health.usable(), errors.Is(err, log.ErrRepairMustWait):
	case r.log.Err() != nil || !harmless(err):
		r.health.fail(now, "repair", err)
	default:
		suspect(r.log, err)
	}
}

func (r *Repairer) replaced(repair *log.Repair) {
	a := r.attempt
	a.outcome.Source = a.request.Source
	a.outcome.Replaced.From, a.outcome.Replaced.To, a.outcome.Bytes = repair.Replaced()
	r.mustCopyAgain = false
	if r.core.Role() == replication.Leader { // The copy may have corrected the last entry of the leader epochs.
		r.health.check("assign epoch", r.log.AssignEpoch(r.core.LeaderEpoch()))
	}
}

// End follows the last request of an attempt.
func (r *Repairer) End() RepairOutcome {
	a := r.attempt
	r.attempt, r.lost = nil, nil
	if a.search == nil && r.accepted == nil && r.log.Damaged() { // The next attempt continues with the rest.
		r.accepted = a.accepted
	}
	if a.search == nil {
		a.outcome.LostKnown = false
		return a.outcome
	}
	lost, known := a.search.Lost()
	a.outcome.Lost = lost
	a.outcome.LostKnown = a.outcome.LostKnown && known
	if a.outcome.LostKnown {
		r.lost, r.lostEpoch = lost, a.epoch
	}
	r.mustCopyAgain = a.rejectedLeader
	rejectedCopy := a.outcome.Err != nil
	r.foundNoCopy = r.foundNoCopy || a.outcome.LostKnown && (len(lost) > 0 || rejectedCopy)
	return a.outcome
}

// mayRestoreProducers reports whether a repair can still complete the producer state. Until then, that state would
// reject a producer's next batch as out of order, or accept a retry as new.
func (r *Repairer) mayRestoreProducers() bool { return r.log.LacksProducerState() && !r.foundNoCopy }

// discardable returns the offset from which a follower should fetch its log again instead of repairing it. That loses no
// intact record if only the end of the log is corrupt. Otherwise it is the last resort.
func (r *Repairer) discardable() (from ident.Offset, ok bool) {
	damage := r.log.Damage()
	r.mustCopyAgain = r.mustCopyAgain && len(damage) > 0
	r.foundNoCopy = r.foundNoCopy && len(damage) > 0
	if r.mustCopyAgain {
		return r.log.StartOffset(), true
	}
	i := slices.IndexFunc(damage, func(d log.Damage) bool { return d.To == r.log.EndOffset() })
	if i < 0 {
		return 0, false
	}
	return damage[i].From, true
}
