package replication

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// preferred is the follower that a consumer is to read from instead of this leader, if there is one (KIP-392): in the
// consumer's rack, where the leader is not, in the ISR and fit to be (KAFKA-14372, KAFKA-15390: unfenced, not shutting
// down), with the offset that the consumer wants in its log; of several the one that has come furthest. From then on the
// high watermark's moves are told to it at once.
func (r *Replica) preferred(now ident.Instant, f Fetch, out *Effects) (ident.NodeID, bool) {
	if f.Replica >= 0 || f.Rack == "" || r.role != Leader || r.rackOf(r.cfg.Self) == f.Rack {
		return ident.NoNode, false
	}
	if f.Offset < max(r.uploaded, r.localStart()) { // A follower may have dropped it, and only the leader reads the bucket.
		return ident.NoNode, false
	}
	var best *follower
	for i := range r.leader.followers {
		fol := &r.leader.followers[i]
		fit := slices.Contains(r.meta.ISR, fol.id) && r.eligible(fol) && r.rackOf(fol.id) == f.Rack
		holds := fol.logStart >= 0 && fol.logStart <= f.Offset && f.Offset <= fol.end
		if fit && holds && (best == nil || fol.end > best.end) {
			best = fol
		}
	}
	if best == nil {
		return ident.NoNode, false
	}
	if !best.serves {
		best.serves = true
		r.wakeServing(now, out)
	}
	return best.id, true
}

func (r *Replica) rackOf(id ident.NodeID) string {
	b, _ := r.cluster.Broker(id)
	return b.Rack
}

// servesConsumers says whether consumers may read from this follower. Not before the leader of this epoch has confirmed
// its log, which an unclean election may have cut; and not when it has left the ISR: who reads from it would fall behind
// with it.
func (r *Replica) servesConsumers() bool {
	return r.role == Follower && r.fetcher.heard && slices.Contains(r.meta.ISR, r.cfg.Self)
}

// serveAsFollower answers a consumer that was sent here. It reads below this replica's own high watermark, and waits for
// that at an offset that is in the log already. Everything else is for the leader to judge, and the consumer is sent back
// to it: offsets that were deleted here, that are not here yet or are nobody's (KIP-392 has errors for these, which
// clients understand in different ways), and all of them when this replica is not fit to serve. Epochs are compared only
// below the high watermark, for what lies above may not be the leader's.
func (r *Replica) serveAsFollower(f Fetch, a *FetchAnswer) {
	a.AtFollower = true
	if !r.servesConsumers() || f.Offset < r.localStart() || f.Offset > r.log.EndOffset() {
		a.Redirect, a.Preferred = true, r.meta.Leader
	} else if f.Offset <= r.hw {
		r.position(f, a)
	}
	if a.Code != None {
		return
	}
	a.LogStart, a.HighWatermark = r.log.StartOffset(), r.visible()
	if a.Diverging == NoEpochEnd && !a.Redirect {
		a.Below = r.consumable(f.Offset, f.ReadCommitted)
	}
}

// wakeServing tells the followers that consumers read from of a high watermark that moved: without records they would
// hear of it half a second later.
func (r *Replica) wakeServing(now ident.Instant, out *Effects) {
	r.wake(now, out, func(p parkedFetch) bool {
		if p.consumer {
			return false
		}
		fol := r.follower(p.replica)
		return fol != nil && fol.serves
	})
}
