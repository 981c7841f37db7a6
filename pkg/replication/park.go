package replication

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// parkedFetch waits for more to read. How many bytes are enough is the caller's: a fetch may span partitions, and
// the one that was woken and still finds too little is parked again.
type parkedFetch struct {
	token    Token
	consumer bool
	stable   bool // Fetch.ReadCommitted
	replica  ident.NodeID
	offset   ident.Offset
	logStart ident.Offset // the follower's, -1 when it did not say
	seen     ident.Offset
}

func (r *Replica) parkFetch(ev ParkFetch, out *Effects) {
	p := parkedFetch{
		token: ev.Fetch.Token, consumer: ev.Fetch.Replica < 0, replica: ev.Fetch.Replica, offset: ev.Fetch.Offset, seen: ev.Seen,
		logStart: ev.Fetch.LogStart, stable: ev.Fetch.ReadCommitted,
	}
	stale := ev.Fetch.LeaderEpoch != ident.UnknownEpoch && ev.Fetch.LeaderEpoch != r.meta.LeaderEpoch
	serves := r.role == Leader || p.consumer && r.servesConsumers()
	if !serves || stale || r.readable(p) != p.seen || r.startsHigher(p) {
		out.Wake = append(out.Wake, p.token)
		return
	}
	r.parked = append(r.parked, p)
	if f := r.follower(p.replica); f != nil && ev.Reader != nil && f.end == p.offset && f.brokerEpoch == ev.Fetch.BrokerEpoch {
		f.standing = standingFetch{reader: ev.Reader, token: p.token, leaderEnd: p.seen}
	}
}

// readable is what FetchAnswer.Below would be now.
func (r *Replica) readable(p parkedFetch) ident.Offset {
	if p.consumer {
		return r.consumable(p.offset, p.stable)
	}
	return r.log.EndOffset()
}

// consumable is up to where a consumer at an offset may read.
func (r *Replica) consumable(from ident.Offset, readCommitted bool) ident.Offset {
	end := min(r.visible(), r.log.EndOffset())
	if log, ok := r.log.(StableLogView); ok && readCommitted {
		end = log.LastStableOffset(end)
	}
	return max(from, end)
}

// visible is the high watermark for consumers. A follower's own may stem from before an unclean election, and cover records
// that its leader has and has not committed again.
func (r *Replica) visible() ident.Offset {
	if r.role == Follower {
		return min(r.hw, r.fetcher.leaderHW)
	}
	return r.hw
}

// startsHigher says whether this log starts above that of the follower that waits.
func (r *Replica) startsHigher(p parkedFetch) bool {
	return !p.consumer && p.logStart >= 0 && p.logStart < r.log.StartOffset()
}

func (r *Replica) unparkFetch(now ident.Instant, token Token) {
	r.endStanding(now, token)
	r.parked = slices.DeleteFunc(r.parked, func(p parkedFetch) bool { return p.token == token })
}

func (r *Replica) wake(now ident.Instant, out *Effects, which func(parkedFetch) bool) {
	if len(r.parked) == 0 {
		return
	}
	r.parked = slices.DeleteFunc(r.parked, func(p parkedFetch) bool {
		if !which(p) {
			return false
		}
		r.endStanding(now, p.token)
		out.Wake = append(out.Wake, p.token)
		return true
	})
}

func (r *Replica) wakeAll(now ident.Instant, out *Effects) {
	r.wake(now, out, func(parkedFetch) bool { return true })
}

// wakeFollowers is for an append, wakeConsumers for a move of the high watermark, wakeLogStart for one of the log's
// start.
func (r *Replica) wakeFollowers(now ident.Instant, out *Effects) {
	r.wake(now, out, func(p parkedFetch) bool { return !p.consumer && r.readable(p) != p.seen })
}

func (r *Replica) wakeConsumers(now ident.Instant, out *Effects) {
	r.wake(now, out, func(p parkedFetch) bool { return p.consumer && r.readable(p) != p.seen })
}

func (r *Replica) wakeLogStart(now ident.Instant, out *Effects) {
	r.wake(now, out, r.startsHigher)
}
