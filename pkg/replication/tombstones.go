package replication

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// A follower that never fetches a tombstone keeps the deleted value, and serves it when it leads. Two rules prevent that
// (docs/adr/0033):
//
//   - The hold. All replicas keep the tombstones that an assigned replica has yet to fetch, unless it has been absent
//     for too long.
//   - The reset. A follower empties its log if its leader has removed a tombstone that it may need
//     (FetchResponse.MissesTombstones).
//
// Safety rests on the reset alone, so a hold may be stale. The hold makes resets rare, and lets a new replica finish its copy.

// TombstoneHold specifies the tombstones that compaction must keep. The zero value keeps none.
type TombstoneHold struct {
	Active bool
	// From is the offset from which tombstones are kept.
	From ident.Offset
}

// TombstoneHold returns the hold for this replica's log. A leader also returns the follower that causes it, and ignores
// followers that have not fetched for longer than patience. Other replicas return ident.NoNode, and the leader's hold; until
// they know it, they keep all tombstones.
func (r *Replica) TombstoneHold(now ident.Instant, patience time.Duration) (TombstoneHold, ident.NodeID) {
	if r.role != Leader {
		if r.role == Follower && r.fetcher.heard {
			return r.fetcher.leaderLog.Hold, ident.NoNode
		}
		return TombstoneHold{Active: true}, ident.NoNode
	}
	hold, cause := TombstoneHold{}, ident.NoNode
	for i := range r.leader.followers {
		f := &r.leader.followers[i]
		// Only committed records are compacted, and the ISR has them all.
		if f.end >= r.hw || slices.Contains(r.meta.ISR, f.id) || now.Sub(f.lastSeen()) > patience {
			continue
		}
		if from := max(f.end, 0); !hold.Active || from < hold.From {
			hold, cause = TombstoneHold{Active: true, From: from}, f.id
		}
	}
	return hold, cause
}

// lastSeen is when the follower last fetched, or else when this leader began to track it.
func (f *follower) lastSeen() ident.Instant {
	seen := max(f.since, f.lastFetch)
	if f.standing.reader != nil {
		seen = max(seen, f.standing.reader.LastAsked())
	}
	return seen
}

// resetForTombstones empties the log. Only a replica that lacks committed records gets here, so it is in neither the ISR
// nor the ELR.
func (r *Replica) resetForTombstones(now ident.Instant, ev FetchResponse, out *Effects) {
	t := Truncation{To: max(ev.LeaderLogStart, r.log.StartOffset()), Full: true}
	if r.keepsForCorruptLeader(now, t, ev, out) {
		return
	}
	out.Facts = append(out.Facts, r.followerFact(MissedTombstones, r.log.EndOffset(), t.To))
	r.beginTruncation(t, out)
}
