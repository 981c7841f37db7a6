package replication

import "github.com/highwater-io/highwater/pkg/ident"

// truncateDiverged truncates to the end of the largest epoch that both logs have.
//
// Invariant LogMatching (KIP-101, KIP-279). In this example, each digit is the leader epoch of one record:
//
//	offset     0 1 2 3 4 5
//	leader     1 1 1 3 3 5
//	follower   1 1 2 2 4
//
// The follower fetches at offset 5 with last epoch 4. The leader's largest epoch up to 4 is 3, which ends at offset 5.
// The follower lacks epoch 3, so it truncates to the end of its epoch 2, and fetches at offset 4. Now the leader reports
// that epoch 1 ends at offset 3. The follower's epoch 1 ends at offset 2, so it truncates there, and the logs agree.
func (f *follower) truncateDiverged(now ident.Instant, ev *FetchResponse, out *Effects) {
	to := ev.Diverging.End
	epoch, end, ok := f.log.EpochEndOffset(ev.Diverging.Epoch)
	switch {
	case !ok:
	case epoch == ev.Diverging.Epoch:
		to = min(to, end)
	default:
		to = end
	}
	f.truncateTo(now, min(to, f.log.EndOffset()), ev, out)
}

// handleOutOfRange recovers from a fetch offset that is outside the leader's log.
func (f *follower) handleOutOfRange(now ident.Instant, ev *FetchResponse, out *Effects) {
	end, leaderStart, leaderEnd := f.log.EndOffset(), ev.LeaderLogStart, ev.Diverging.End
	switch {
	case leaderStart < 0 || leaderEnd < leaderStart: // the response lacks the leader's offsets
		f.backOff(now, out)
	case leaderEnd < end: // the leader was elected uncleanly
		f.truncateTo(now, leaderEnd, ev, out)
	case leaderStart > end: // retention has deleted the records that this follower needs
		reset := f.fact(ReplicaReset, end, leaderStart)
		reset.LagOffsets = int64(leaderEnd - end)
		out.Facts = append(out.Facts, reset)
		f.truncate(Truncation{To: leaderStart, Full: true}, out)
	default:
		f.backOff(now, out)
	}
}

// truncateTo truncates the log at an offset, or empties it if what would remain cannot be trusted:
//   - Records below the leader's log start cannot be compared, so the log restarts there.
//   - An offset below this log's start follows an unclean election. The leader has reused those offsets for new records,
//     so the log restarts at the offset. Records that were deleted below it stay deleted.
//   - Compaction may have removed records that the leader still has, in favour of ones that an unclean election lost.
//     leader.mustCopyAgain covers only a log that ends below the lost records.
func (f *follower) truncateTo(now ident.Instant, to ident.Offset, ev *FetchResponse, out *Effects) {
	t := Truncation{To: max(to, ev.LeaderLogStart, 0), Full: to <= ev.LeaderLogStart || to < f.log.StartOffset()}
	if !t.Full && to < ev.CompactedBelow {
		t = f.restartAtLogStart(ev)
	}
	if f.mayHaveLastCopy(t, ev) {
		f.postponeTruncation(now, t, out)
		return
	}
	f.truncate(t, out)
	if t.To == to && to > ev.LeaderLogStart {
		f.divergedEpoch = ev.Diverging.Epoch
	}
}

// restartAtLogStart returns the truncation after which the follower copies the whole log again.
func (f *follower) restartAtLogStart(ev *FetchResponse) Truncation {
	return Truncation{To: max(ev.LeaderLogStart, f.log.StartOffset()), Full: true}
}

// truncate begins a truncation, and emits a fact if it removes committed records. A log without committed records loses
// none, even if it restarts lower, under a leader that has missed a deletion.
func (f *follower) truncate(t Truncation, out *Effects) {
	if committed := f.log.highWatermark; t.To < committed && committed > f.log.StartOffset() {
		out.Facts = append(out.Facts, f.fact(TruncatedBelowHW, committed, t.To))
	}
	f.beginTruncation(t, out)
}

// beginTruncation requests a truncation even if it removes no record, because it also removes leader epochs
// (KAFKA-10706).
func (f *follower) beginTruncation(t Truncation, out *Effects) {
	f.setState(truncating, out)
	f.reachedLeader = false
	f.divergedEpoch = ident.UnknownEpoch
	out.Truncate = &t
}

func (f *follower) fact(kind FactKind, from, to ident.Offset) Fact {
	return Fact{
		Kind: kind, Replica: f.cfg.Self, LeaderEpoch: f.partition.LeaderEpoch, PartitionEpoch: f.partition.PartitionEpoch,
		LagTime: -1, From: from, To: to,
	}
}
