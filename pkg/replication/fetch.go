package replication

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// serveFetch answers a fetch at once. The order of the checks is Kafka's: an error or a divergence changes
// nothing about the follower.
func (r *Replica) serveFetch(now ident.Instant, f Fetch, out *Effects) {
	a := FetchAnswer{
		Token: f.Token, From: f.Offset, Below: f.Offset, HighWatermark: ident.UnknownOffset,
		LogStart: ident.UnknownOffset, Diverging: NoEpochEnd,
	}
	if a.Code = r.refuseFetch(f); a.Code == None {
		if r.role == Follower {
			r.serveAsFollower(f, &a)
		} else {
			r.serveAsLeader(now, f, &a, out)
		}
	}
	out.Answers = append(out.Answers, a)
}

func (r *Replica) serveAsLeader(now ident.Instant, f Fetch, a *FetchAnswer, out *Effects) {
	if r.position(f, a); a.Code != None {
		return
	}
	a.LogStart = r.log.StartOffset()
	if a.Diverging == NoEpochEnd {
		if r.needsSeed(f) {
			a.Code = OffsetMovedToTieredStorage
			return
		}
		r.readRange(now, f, a, out)
	}
	a.HighWatermark = r.hw
	if fol := r.follower(f.Replica); fol != nil {
		a.Serves, a.Uploaded, a.UploadsLostBelow = fol.serves, r.Uploaded(), r.uploadsLostBelow
	}
}

// refuseFetch is about who asks whom.
func (r *Replica) refuseFetch(f Fetch) Code {
	code := r.checkEpoch(f.LeaderEpoch)
	if code == NotLeaderOrFollower && f.Replica < 0 && f.Rack != "" && r.role == Follower {
		return None
	}
	if code != None || f.Replica < 0 {
		return code
	}
	fol := r.follower(f.Replica)
	if fol == nil || !slices.Contains(r.meta.Replicas, f.Replica) {
		if f.LeaderEpoch != ident.UnknownEpoch {
			return UnknownLeaderEpoch // it may know newer metadata
		}
		return NotLeaderOrFollower
	}
	if f.BrokerEpoch >= 0 {
		b, ok := r.cluster.Broker(f.Replica)
		if (ok && f.BrokerEpoch < b.Epoch) || f.BrokerEpoch < fol.brokerEpoch {
			return NotLeaderOrFollower // sent before its restart
		}
	}
	return None
}

// checkEpoch compares a request's leader epoch (-1: not checked) and wants this replica to lead.
func (r *Replica) checkEpoch(epoch ident.Epoch) Code {
	switch {
	case r.role == Failed:
		return KafkaStorageError
	case epoch != ident.UnknownEpoch && epoch < r.meta.LeaderEpoch:
		return FencedLeaderEpoch
	case epoch != ident.UnknownEpoch && epoch > r.meta.LeaderEpoch:
		return UnknownLeaderEpoch
	case r.role != Leader:
		return NotLeaderOrFollower
	}
	return None
}

// position is about where the reader stands: in the log, on it, or on another branch of history.
func (r *Replica) position(f Fetch, a *FetchAnswer) {
	outOfRange := f.Offset < r.log.StartOffset() || f.Offset > r.log.EndOffset()
	if f.LastFetchedEpoch != ident.UnknownEpoch && f.Offset >= r.log.StartOffset() {
		epoch, end, ok := r.log.EpochEndOffset(f.LastFetchedEpoch)
		switch {
		case !ok:
			outOfRange = true
		case epoch < f.LastFetchedEpoch || end < f.Offset:
			a.Diverging = EpochEnd{Epoch: epoch, End: end}
			return
		case f.Replica >= 0 && end <= r.log.StartOffset() && f.LastFetchedEpoch < r.log.LatestEpoch():
			// Nothing of that epoch is left here, so where it really ended is not known: it may have been below the
			// log start, and what the follower has beyond that is another branch of history. Kafka lets it pass.
			a.Diverging = EpochEnd{Epoch: epoch, End: r.log.StartOffset()}
			return
		}
	}
	if !outOfRange && (r.cannotCompare(f) || r.lacksBasis(f)) {
		a.Diverging = EpochEnd{Epoch: r.log.LatestEpoch(), End: r.log.StartOffset()}
		return
	}
	if outOfRange {
		a.Code = OffsetOutOfRange
		a.LogStart = r.log.StartOffset()
		// The follower has to know both ends of this log to find its place; this saves it two ListOffsets.
		a.Diverging = EpochEnd{Epoch: r.log.LatestEpoch(), End: r.log.EndOffset()}
	}
}

// cannotCompare reports whether a follower is empty, starts above this log, and names no epoch. After an unclean election,
// the offsets in between may hold new records instead of those that it deleted, so it must copy them before it joins the
// ISR. A replica that can be elected has joined since the last such election.
func (r *Replica) cannotCompare(f Fetch) bool {
	return f.Replica >= 0 && f.LastFetchedEpoch == ident.UnknownEpoch && f.Offset == f.LogStart && f.Offset > r.log.StartOffset() &&
		!r.electable(f.Replica)
}

// lacksBasis reports whether an unclean election has lost records that the follower's compaction relied on. Its log may then
// lack keys that this one has, or keep keys that were deleted at the reused offsets, so it must be copied again.
func (r *Replica) lacksBasis(f Fetch) bool {
	basis := f.CompactionBasis
	if basis.End <= f.Offset || f.Replica < 0 || r.electable(f.Replica) {
		return false
	}
	return !r.hasHistory(basis)
}

// hasHistory reports whether this log has an epoch up to an offset.
func (r *Replica) hasHistory(upTo EpochEnd) bool {
	epoch, end, ok := r.log.EpochEndOffset(upTo.Epoch)
	return ok && epoch == upTo.Epoch && end >= upTo.End
}

// readRange says what may be read, followers to the log end and consumers to the high watermark, and takes a
// follower's offset as its progress.
func (r *Replica) readRange(now ident.Instant, f Fetch, a *FetchAnswer, out *Effects) {
	if f.Replica < 0 {
		if a.Preferred, a.Redirect = r.preferred(now, f, out); !a.Redirect {
			a.Below = r.consumable(f.Offset, f.ReadCommitted)
		}
		return
	}
	a.Below = r.log.EndOffset()
	if f.Sent.End > f.Offset && r.hasHistory(f.Sent) { // a Reposition may have replaced what was sent
		a.From = f.Sent.End
	}
	fol := r.follower(f.Replica)
	if f.Again {
		a.Superseded = fol.end < f.Offset
		return
	}
	// Either the follower has cut its log, or this fetch is older than the one that is parked, in another session. Only
	// the follower knows, and a parked fetch would never be looked at again.
	r.wake(now, out, func(p parkedFetch) bool { return p.replica == f.Replica && p.offset > f.Offset })
	fol.fetched(now, f, r.log.EndOffset())
	r.completeDeletions(now, out)
	r.maybeExpand(now, out)
	r.advanceHighWatermark(now, out)
}

// TellsLogStart says whether the answer has a log start that the follower which asked does not have yet. Such an answer
// is not held back for records: deletions wait for the followers.
func (a FetchAnswer) TellsLogStart(f Fetch) bool {
	return a.Code == None && f.Replica >= 0 && f.LogStart >= 0 && f.LogStart < a.LogStart
}

// EpochEnd answers OffsetForLeaderEpoch: where the asked epoch ends in this leader's log.
func (r *Replica) EpochEnd(leaderEpoch, asked ident.Epoch) (EpochEnd, Code) {
	if code := r.checkEpoch(leaderEpoch); code != None {
		return NoEpochEnd, code
	}
	epoch, end, ok := r.log.EpochEndOffset(asked)
	if !ok || asked == ident.UnknownEpoch {
		return NoEpochEnd, None
	}
	return EpochEnd{Epoch: epoch, End: end}, None
}
