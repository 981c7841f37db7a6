package replication

import "github.com/highwater-io/highwater/pkg/ident"

// leader is the Leader role. It advances the high watermark and holds the requests that wait for replication, like
// Kafka's purgatories. It lasts while this replica leads, which can be several leader epochs.
type leader struct {
	cfg       *Config
	cluster   Cluster
	log       *replicaLog
	partition *partitionState

	// beginEpoch resets these.
	isr           isrTracker
	lagCheck      lagCheck
	repositioning bool // the executor is truncating the log for a Reposition

	produces  delayedProduces
	deletions delayedDeletions
	fetches   delayedFetches
}

// beginEpoch starts a leader epoch. It discards the pending proposal, whose leader epoch the controller now rejects. It
// also discards the followers' progress: a leader of which this replica never heard may have made them truncate.
func (l *leader) beginEpoch(now ident.Instant, out *Effects) {
	if l.partition.Recovering {
		l.log.limitHighWatermark(out)
	}
	if epoch := l.partition.LeaderEpoch; l.log.LatestEpoch() < epoch {
		out.AssignEpoch = &epoch
	}
	l.isr = newISRTracker(now, l.cfg, l.cluster, l.log, l.partition)
	l.lagCheck = newLagCheck(now, l.cfg.LagTimeMax)
	l.repositioning = false
	l.wakeAll(now, out)
	l.commitAndAcknowledge(now, out)
}

// partitionChanged reacts to a new ISR or assignment within the leader epoch. Removing a replica raises that epoch, so it
// never arrives here.
func (l *leader) partitionChanged(now ident.Instant, reassigned bool, out *Effects) {
	l.isr.proposer.resolveByMetadata(out)
	l.isr.syncFollowers(now)
	if reassigned {
		l.wakeAll(now, out)
	}
	l.commitAndAcknowledge(now, out)
}

// resign completes every delayed request.
func (l *leader) resign(code Code, out *Effects) {
	l.produces.failAll(code, l.log.StartOffset(), out)
	l.deletions.failAll(code, out)
	l.fetches.wakeAll(out)
}

func (l *leader) handle(now ident.Instant, event Event, out *Effects) {
	switch ev := event.(type) {
	case AlterPartitionDone:
		if resolved := l.isr.proposer.handleResponse(now, ev, out); resolved {
			l.commitAndAcknowledge(now, out)
		}
	case BrokersChanged:
		// An unfenced follower joins without another fetch. A fenced one that was about to join releases the high
		// watermark, even if no other follower fetches.
		l.isr.maybeExpand(now, out)
		l.advanceHighWatermark(now, out)
		l.completeDeletions(now, out)
	case FlushDone:
		l.commitAndAcknowledge(now, out)
	case CancelFetch:
		l.cancelFetch(now, ev.Token, out)
	case LogStartRaised:
		// A deletion waits for the followers, so they must learn the new log start immediately.
		l.wake(now, out, l.lacksLogStart)
		l.completeDeletions(now, out)
	case LogStartCheckpointed:
		// The last stable offset rises if the log has forgotten the transactions below its start.
		l.wakeConsumers(now, out)
	case Reposition:
		l.reposition(ev.Truncation, out)
	case TruncateDone:
		l.wakeAll(now, out) // their offsets may be gone
		l.finishReposition(out)
	case TruncateRejected:
		l.repositioning = false
	}
}

// tick runs the timers that are due.
func (l *leader) tick(now ident.Instant, out *Effects) {
	l.produces.expire(now, l.log.StartOffset(), out)
	l.completeDeletions(now, out)
	l.isr.proposer.retry(now, out)
	l.isr.maybeFinishRecovery(now, out)
	if asOf, due := l.lagCheck.due(now); due {
		// A follower outside the ISR that has fallen behind again releases the high watermark.
		l.advanceHighWatermark(now, out)
		l.isr.maybeShrink(now, asOf, out)
	}
	l.isr.maybeExpandForSessions(now, out)
}

func (l *leader) nextDeadline() ident.Instant {
	next := min(l.produces.nextDeadline(), l.deletions.nextDeadline(), l.isr.nextDeadline())
	if len(l.isr.followers) > 0 {
		next = min(next, l.lagCheck.next)
	}
	return next
}

// advanceHighWatermark commits the records that every replica in the maximal ISR has, and completes the requests that
// waited for them.
func (l *leader) advanceHighWatermark(now ident.Instant, out *Effects) {
	// Invariant MinISR: records committed by fewer replicas could be lost with one disk, and the ELR would lack them.
	if l.partition.underMinISR() {
		return
	}
	if !l.log.raiseHighWatermark(l.isr.replicatedEnd(now), out) {
		return
	}
	l.completeProduces(out)
	l.wakeConsumers(now, out)
	l.wakeReadReplicas(now, out)
}

// commitAndAcknowledge is advanceHighWatermark for events that can complete a produce without moving the high
// watermark, such as the append or flush of an acks=1 produce.
func (l *leader) commitAndAcknowledge(now ident.Instant, out *Effects) {
	l.advanceHighWatermark(now, out)
	l.completeProduces(out)
}

// latestOffset returns the offset that ListOffsets reports as the latest.
//
// Invariant MonotonicHighWatermark: a new leader's high watermark can be lower than the one that its predecessor
// reported. That one is at most the start of this epoch, so clients retry until it is committed (KIP-207).
func (l *leader) latestOffset() (ident.Offset, Code) {
	if l.log.highWatermark < l.isr.epochStart {
		return ident.UnknownOffset, OffsetNotAvailable
	}
	return l.log.highWatermark, None
}
