package replication

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// A follower that never fetches a tombstone keeps the deleted value, and serves it when it leads. 2 rules prevent that
// (docs/adr/0033):
//
//   - The hold. All replicas keep the tombstones that an assigned replica has yet to fetch, unless it has been absent
//     for too long.
//   - The reset. A follower empties its log if its leader has removed a tombstone that it may need
//     (FetchResponse.MissesTombstones).
//
// Safety rests on the reset alone, so a hold may be stale. The hold makes resets rare, and lets a new replica finish its
// copy.

// TombstoneHold specifies the tombstones that compaction must keep. The zero value keeps none.
type TombstoneHold struct {
	Active bool
	// From is the offset from which tombstones are kept.
	From ident.Offset
}

// TombstoneHold returns the hold for this replica's log. A leader also returns the follower that causes it, and ignores
// followers that have not fetched for longer than patience. Other replicas return the leader's hold and ident.NoNode.
// Until they know that hold, they keep all tombstones.
func (r *Replica) TombstoneHold(now ident.Instant, patience time.Duration) (TombstoneHold, ident.NodeID) {
	switch {
	case r.role == Leader:
		return r.leader.isr.tombstoneHold(now, patience)
	case r.role == Follower && r.follower.verified:
		return r.follower.leaderLog.Hold, ident.NoNode
	}
	return TombstoneHold{Active: true}, ident.NoNode
}

func (t *isrTracker) tombstoneHold(now ident.Instant, patience time.Duration) (TombstoneHold, ident.NodeID) {
	hold, cause := TombstoneHold{}, ident.NoNode
	for i := range t.followers {
		p := &t.followers[i]
		// Only committed records are compacted, and the ISR has them all.
		if p.logEnd >= t.log.highWatermark || t.partition.inISR(p.id) || now.Sub(p.lastSeen()) > patience {
			continue
		}
		if from := max(p.logEnd, 0); !hold.Active || from < hold.From {
			hold = TombstoneHold{Active: true, From: from}
			cause = p.id
		}
	}
	return hold, cause
}

// resetForTombstones empties the log. Only a replica that lacks committed records can miss a tombstone, so this one is in
// neither the ISR nor the ELR.
func (f *follower) resetForTombstones(now ident.Instant, ev *FetchResponse, out *Effects) {
	t := f.restartAtLogStart(ev)
	if f.mayHaveLastCopy(t, ev) {
		f.postponeTruncation(now, t, out)
		return
	}
	out.Facts = append(out.Facts, f.fact(MissedTombstones, f.log.EndOffset(), t.To))
	f.beginTruncation(t, out)
}
