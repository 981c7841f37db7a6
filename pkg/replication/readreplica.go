package replication

import "github.com/highwater-io/highwater/pkg/ident"

// A consumer with a client.rack can read from a follower in that rack (KIP-392). The leader selects the follower, and
// the follower redirects the consumer back to the leader whenever it cannot serve it. The executor does that too, once the
// follower's ReadLease has ended.

// selectReadReplica returns the follower to which a consumer should be redirected, if any. From then on, that follower
// learns each new high watermark immediately.
func (l *leader) selectReadReplica(now ident.Instant, f Fetch, out *Effects) (ident.NodeID, bool) {
	if f.Rack == "" || f.Rack == rackOf(l.cluster, l.cfg.Self) || l.servesAlone(f.Offset) {
		return ident.NoNode, false
	}
	p := l.isr.bestInRack(now, f.Rack, f.Offset)
	if p == nil {
		return ident.NoNode, false
	}
	if !p.readReplica {
		p.readReplica = true
		l.wakeReadReplicas(now, out)
	}
	return p.id, true
}

// servesAlone reports whether a follower may have evicted an offset. Only the leader reads the bucket.
func (l *leader) servesAlone(offset ident.Offset) bool {
	return offset < max(l.log.uploaded, l.log.localStart())
}

// bestInRack returns the most advanced follower in a rack that has an offset, or nil. It must be in the ISR, neither
// fenced nor shutting down (KAFKA-14372, KAFKA-15390), and current.
func (t *isrTracker) bestInRack(now ident.Instant, rack string, offset ident.Offset) *progress {
	var best *progress
	for i := range t.followers {
		p := &t.followers[i]
		suitable := t.partition.inISR(p.id) && t.eligible(p) && rackOf(t.cluster, p.id) == rack
		hasOffset := p.logStart >= 0 && p.logStart <= offset && offset <= p.logEnd
		if suitable && hasOffset && p.holdsLease(now, t.log.EndOffset()) && (best == nil || p.logEnd > best.logEnd) {
			best = p
		}
	}
	return best
}

func rackOf(cluster Cluster, id ident.NodeID) string {
	broker, _ := cluster.Broker(id)
	return broker.Rack
}

// wakeReadReplicas sends the high watermark to the followers that serve consumers. Without new records, they would
// learn it only when their fetches time out.
func (l *leader) wakeReadReplicas(now ident.Instant, out *Effects) {
	l.wake(now, out, func(d delayedFetch) bool {
		p := l.isr.follower(d.replica)
		return p != nil && p.readReplica
	})
}

// servesConsumers reports whether consumers may read from this follower. The leader must have verified its log, which an
// unclean election may have invalidated. It must also be in the ISR, or its consumers would fall behind with it. Its
// metadata can be stale, but a high watermark beyond its log shows that the leader no longer waits for it.
func (f *follower) servesConsumers() bool {
	return f.verified && f.partition.inISR(f.cfg.Self) && f.leaderHighWatermark <= f.log.EndOffset()
}

// visibleHighWatermark returns the high watermark for consumers. The follower's own may predate an unclean election, and
// cover records that the new leader has not committed again.
func (f *follower) visibleHighWatermark() ident.Offset {
	return min(f.log.highWatermark, f.leaderHighWatermark)
}

// serveConsumer lets a consumer read committed records. For an offset outside the local log, it redirects the consumer
// to the leader: KIP-392 specifies errors for that, but clients handle them inconsistently.
func (f *follower) serveConsumer(fetch Fetch, result *ReadResult) {
	result.AtFollower = true
	switch {
	case !f.servesConsumers() || fetch.Offset < f.log.localStart() || fetch.Offset > f.log.EndOffset():
		result.Redirect = true
		result.Preferred = f.partition.Leader
	case fetch.Offset <= f.log.highWatermark: // epochs above it may not be the leader's
		f.log.checkPosition(fetch, result)
	}
	if result.Code != None {
		return
	}
	result.LogStart = f.log.StartOffset()
	result.HighWatermark = f.visibleHighWatermark()
	if result.Diverging == NoEpochEnd && !result.Redirect {
		result.Below = f.log.consumerEnd(fetch.Offset, result.HighWatermark, fetch.ReadCommitted)
	}
}

func (f *follower) tryDelayFetch(ev DelayFetch) bool {
	d := newDelayedFetch(ev)
	if d.fromFollower() || f.readableChanged(d) {
		return false
	}
	f.consumers = append(f.consumers, d)
	return true
}

// readableChanged reports whether the end of what a delayed consumer may read has moved, or it must be redirected.
func (f *follower) readableChanged(d delayedFetch) bool {
	return !f.servesConsumers() || f.log.consumerEnd(d.offset, f.visibleHighWatermark(), d.readCommitted) != d.seen
}
