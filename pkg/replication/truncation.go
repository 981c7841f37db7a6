package replication

import "github.com/highwater-io/highwater/pkg/ident"

// diverged truncates to the end of the largest epoch that both logs have (KIP-101, KIP-279). If the leader's epoch
// is not in this log, that is one step of several: the next fetch names an older epoch. If all that would be left
// lies below the leader's log start, nobody can tell whether it is the leader's history: it goes, and this log begins
// where the leader's does.
func (r *Replica) diverged(now ident.Instant, ev FetchResponse, out *Effects) {
	d := ev.Diverging
	to := min(d.End, r.log.EndOffset())
	if epoch, end, ok := r.log.EpochEndOffset(d.Epoch); ok {
		if epoch != d.Epoch {
			to = min(end, r.log.EndOffset())
		} else {
			to = min(end, to)
		}
	}
	r.truncateTo(now, to, ev, out)
}

// truncateTo cuts the log at an offset of the leader's, or empties it if nothing would remain. It then restarts at the
// leader's log start if that is higher. An offset below this log's own start follows only from an unclean election: the
// leader has reused those offsets for new records, which this replica must copy. What it had deleted below them stays
// deleted.
func (r *Replica) truncateTo(now ident.Instant, to ident.Offset, ev FetchResponse, out *Effects) {
	t := Truncation{To: max(to, ev.LeaderLogStart, 0), Full: to <= ev.LeaderLogStart || to < r.log.StartOffset()}
	if !t.Full && to < ev.CompactedBelow {
		// Compaction may have removed records that the leader still has, in favour of ones that an unclean election lost.
		// The leader's lacksBasis covers only a log that ends below them, and an earlier release has no such check.
		t = Truncation{To: max(ev.LeaderLogStart, r.log.StartOffset()), Full: true}
	}
	if r.keepsForCorruptLeader(now, t, ev, out) {
		return
	}
	r.truncate(t, out)
	if t.To == to && to > ev.LeaderLogStart {
		r.fetcher.compared, r.fetcher.comparedEpoch = true, ev.Diverging.Epoch
	}
}

// outOfRange finds the place again when the offset is not in the leader's log at all. With a log end below this
// one's, the leader was elected uncleanly: follow it. With a log start above this log's end, retention has passed
// by: restart there (a replica reset). Otherwise go on from here, after a while.
func (r *Replica) outOfRange(now ident.Instant, ev FetchResponse, out *Effects) {
	end, leaderStart, leaderEnd := r.log.EndOffset(), ev.LeaderLogStart, ev.Diverging.End
	switch {
	case leaderStart < 0 || leaderEnd < leaderStart:
		r.backOff(now, out)
	case leaderEnd < end:
		r.truncateTo(now, leaderEnd, ev, out)
	case leaderStart > end:
		reset := r.followerFact(ReplicaReset, end, leaderStart)
		reset.LagOffsets = int64(leaderEnd - end)
		out.Facts = append(out.Facts, reset)
		r.truncate(Truncation{To: leaderStart, Full: true}, out)
	default:
		r.backOff(now, out)
	}
}

// truncate is also wanted when it removes no record: the epoch table is cut with it (KAFKA-10706). A log without
// records below its high watermark loses none of them, also where it begins again further down: under a leader that
// has not heard of all that was deleted.
func (r *Replica) truncate(t Truncation, out *Effects) {
	if t.To < r.hw && r.hw > r.log.StartOffset() {
		out.Facts = append(out.Facts, r.followerFact(TruncatedBelowHW, r.hw, t.To))
	}
	r.beginTruncation(t, out)
}

func (r *Replica) followerFact(kind FactKind, from, to ident.Offset) Fact {
	return Fact{Kind: kind, Replica: r.cfg.Self, LeaderEpoch: r.meta.LeaderEpoch, PartitionEpoch: r.meta.PartitionEpoch, LagTime: -1, From: from, To: to}
}

func (r *Replica) beginTruncation(t Truncation, out *Effects) {
	r.fetcher.state, r.fetcher.reached, r.fetcher.compared = truncating, false, false
	out.Truncate = &t
	out.Fetcher = true
}

// truncateDone clamps the high watermark into what is left, on a full truncation to the new start (KAFKA-9491). It
// holds in every role: an executor that works behind may report when the role has moved on.
func (r *Replica) truncateDone(now ident.Instant, out *Effects) {
	r.wakeAll(now, out) // who waits at an offset that is gone
	r.checkpointedStart = min(r.checkpointedStart, r.log.StartOffset())
	r.uploaded = min(r.uploaded, r.log.EndOffset())
	if hw := clamp(r.hw, r.localStart(), r.log.EndOffset()); hw != r.hw {
		r.hw = hw
		out.HighWatermark = true
	}
	if r.leader.repositioning {
		r.repositioned(out)
	}
	if r.role == Follower && r.fetcher.state == truncating {
		r.fetcher.state = fetching
		out.Flush = out.Flush || r.cfg.FlushAlways
		out.Fetcher = true
	}
}

// truncateRefused retries after a backoff. By then the controller has usually taken the replica out of the ISR.
func (r *Replica) truncateRefused(now ident.Instant, out *Effects) {
	r.leader.repositioning = false
	if r.role == Follower && r.fetcher.state == truncating {
		r.fetcher.compared = false
		r.backOff(now, out)
	}
}
