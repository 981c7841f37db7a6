package replication

import "github.com/highwater-io/highwater/pkg/ident"

// fetch responds to a Fetch immediately. The checks run in Kafka's order, and a fetch that fails one or has diverged
// does not count as a follower's progress.
func (r *Replica) fetch(now ident.Instant, f Fetch, out *Effects) {
	result := ReadResult{
		Token: f.Token, Code: r.checkLeaderEpoch(f.LeaderEpoch), From: f.Offset, Below: f.Offset,
		HighWatermark: ident.UnknownOffset, LogStart: ident.UnknownOffset, Diverging: NoEpochEnd,
	}
	switch {
	case result.Code != None:
	case r.role == Leader && f.fromFollower():
		r.leader.serveFollower(now, f, &result, out)
	case r.role == Leader:
		r.leader.serveConsumer(now, f, &result, out)
	case r.role == Follower && !f.fromFollower() && f.Rack != "":
		r.follower.serveConsumer(f, &result)
	default:
		result.Code = NotLeaderOrFollower
	}
	out.ReadResults = append(out.ReadResults, result)
}

// serveConsumer lets a consumer read up to the high watermark, or redirects it to a follower in its rack.
func (l *leader) serveConsumer(now ident.Instant, f Fetch, result *ReadResult, out *Effects) {
	l.log.checkPosition(f, result)
	if result.Code != None {
		return
	}
	result.LogStart = l.log.StartOffset()
	result.HighWatermark = l.log.highWatermark
	if result.Diverging != NoEpochEnd {
		return
	}
	result.LeaderOnly = l.servesAlone(f.Offset)
	result.Preferred, result.Redirect = l.selectReadReplica(now, f, out)
	if !result.Redirect {
		result.Below = l.log.consumerEnd(f.Offset, l.log.highWatermark, f.ReadCommitted)
	}
}

// serveFollower lets a follower read up to the log end, and takes its fetch offset as an acknowledgement.
func (l *leader) serveFollower(now ident.Instant, f Fetch, result *ReadResult, out *Effects) {
	p := l.isr.follower(f.Replica)
	result.Code = l.checkFollower(f, p)
	if result.Code != None {
		return
	}
	l.log.checkPosition(f, result)
	if result.Code != None {
		return
	}
	result.LogStart = l.log.StartOffset()
	switch {
	case result.Diverging != NoEpochEnd:
	case l.mustCopyAgain(f):
		result.Diverging = EpochEnd{Epoch: l.log.LatestEpoch(), End: l.log.StartOffset()}
	case l.log.needsSeed(f):
		result.Code = OffsetMovedToTieredStorage
		return
	case f.Again:
		result.From, result.Below = l.log.unsentRange(f)
		result.Superseded = p.olderThan(f)
	default:
		result.From, result.Below = l.log.unsentRange(f)
		l.recordProgress(now, f, p, out)
	}
	result.HighWatermark = l.log.highWatermark
	result.ReadReplica = p.readReplica
	result.Uploaded = l.log.uploadedEnd()
	result.UploadsLostBelow = l.log.uploadsLostBelow
}

// checkFollower returns the error for a fetch that must not count as the progress p, or None.
func (l *leader) checkFollower(f Fetch, p *progress) Code {
	// Invariant AssignedOnly: a fetch never creates progress. An unassigned replica has some only if old metadata has
	// left it in the ISR (KAFKA-9672), and is rejected all the same.
	if p == nil || !l.partition.assigned(f.Replica) {
		if f.LeaderEpoch != ident.UnknownEpoch {
			// This is retriable, because the leader cannot tell a removed replica from one whose addition it has yet to read.
			return UnknownLeaderEpoch
		}
		return NotLeaderOrFollower
	}
	// Invariant CompleteJoin: a fetch from before the follower's restart may acknowledge records that it has lost.
	if f.BrokerEpoch >= 0 {
		broker, registered := l.cluster.Broker(f.Replica)
		if registered && f.BrokerEpoch < broker.Epoch || f.BrokerEpoch < p.brokerEpoch {
			return NotLeaderOrFollower
		}
	}
	return None
}

// recordProgress applies a follower's acknowledgement, which can expand the ISR and commit records.
func (l *leader) recordProgress(now ident.Instant, f Fetch, p *progress, out *Effects) {
	// If the follower has a delayed fetch that is ahead of this one, it has either truncated or sent this fetch earlier,
	// in another session. Completing the delayed fetch makes it report its position again.
	late := p.newerThan(f)
	l.wake(now, out, func(d delayedFetch) bool { return d.replica == f.Replica && (late || d.offset > f.Offset) })

	p.recordFetch(now, f, l.log.EndOffset())
	l.completeDeletions(now, out)
	l.isr.maybeExpand(now, out)
	l.advanceHighWatermark(now, out)
}

// checkPosition sets result.Diverging if the fetcher's log diverges from this one, and result.Code as well if its offset
// is out of range.
//
// Invariant LogMatching: each epoch has one leader, so 2 logs that have a record of the same epoch at the same offset
// agree up to that record. It is enough to compare the epoch of the fetcher's last record (KIP-595).
func (l *replicaLog) checkPosition(f Fetch, result *ReadResult) {
	start := l.StartOffset()
	outOfRange := f.Offset < start || f.Offset > l.EndOffset()
	if f.LastFetchedEpoch != ident.UnknownEpoch && f.Offset >= start {
		epoch, end, ok := l.EpochEndOffset(f.LastFetchedEpoch)
		switch {
		case !ok:
			outOfRange = true
		case epoch < f.LastFetchedEpoch || end < f.Offset:
			result.Diverging = EpochEnd{Epoch: epoch, End: end}
			return
		case f.fromFollower() && end <= start && f.LastFetchedEpoch < l.LatestEpoch():
			// This log has no record of that epoch left. The epoch may have ended below the log start, in which case
			// the follower's last records have diverged. Kafka accepts such a fetch.
			result.Diverging = EpochEnd{Epoch: epoch, End: start}
			return
		}
	}
	if outOfRange {
		// Reporting both ends of the log saves a follower 2 ListOffsets requests.
		result.Code = OffsetOutOfRange
		result.LogStart = start
		result.Diverging = EpochEnd{Epoch: l.LatestEpoch(), End: l.EndOffset()}
	}
}

// mustCopyAgain reports whether an unclean election may have invalidated a follower's log in a way that its last epoch
// does not show. An electable replica has joined the ISR since the last such election, so it is exempt.
func (l *leader) mustCopyAgain(f Fetch) bool {
	// The follower is empty and starts above this log. The offsets in between may hold new records instead of those
	// that it deleted.
	incomparable := f.LastFetchedEpoch == ident.UnknownEpoch && f.Offset == f.LogStart && f.Offset > l.log.StartOffset()
	// The follower's compaction relied on records that were lost. It may lack keys that this log has, or keep keys that
	// were deleted at the reused offsets.
	lostBasis := f.CompactionBasis.End > f.Offset && !l.log.hasHistory(f.CompactionBasis)

	return (incomparable || lostBasis) && !l.isr.electable(f.Replica)
}

// unsentRange returns the offsets to send to a follower. A pipelined follower continues after the records in flight,
// unless a Reposition has replaced them.
func (l *replicaLog) unsentRange(f Fetch) (from, below ident.Offset) {
	if f.Sent.End > f.Offset && l.hasHistory(f.Sent) {
		return f.Sent.End, l.EndOffset()
	}
	return f.Offset, l.EndOffset()
}
