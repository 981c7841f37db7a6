package kafkaapi

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// A follower serves consumers only while it has a replication.ReadLease. Nothing here takes a replica's mutex, which a stuck
// disk holds.

const (
	leaseCheckInterval = 500 * time.Millisecond
	// maxStalledChecks limits an evaluation to 3 s, which leaves time to reconnect and be redirected within 10 s.
	maxStalledChecks = 6
)

var (
	errLeaseEnded = errors.New("redirected a consumer to the leader, because this follower has not heard from it recently")
	errStalled    = errors.New("a read from a follower replica is blocked; check this broker's disk")
)

// sendBack sets the result of a consumer's partition, and returns true, if this broker follows it and must not serve it. rack is
// the route's, unless the consumer's listener cannot reach that.
//
// The result is a redirect, because franz-go and Java before 3.4 stay with a follower that responds with an error. It has no
// high watermark, which the follower may not know.
func (op *fetchOp) sendBack(image *metadata.Image, rack string, replica *replicas.Replica, p *readerPart, l *partitionFetchResult) bool {
	if rack == "" && op.route.connection == nil {
		return false // The consumer reads only from leaders, so a follower rejects it.
	}
	h := op.reader.handler
	leader, epoch, _ := leaderOf(image, l.id)
	if leader == h.self || leader == ident.NoNode {
		op.reader.watchLease(p, nil)
		return false
	}
	op.reader.watchLease(p, replica)
	current := replica.Lease().Valid(h.clock.Now())
	if current && !op.route.excludesFollowers(rack) {
		return false
	}
	l.result = replication.ReadResult{
		AtFollower: true, Redirect: true, Preferred: leader,
		HighWatermark: ident.UnknownOffset, LogStart: ident.UnknownOffset, Diverging: replication.NoEpochEnd,
	}
	// A consumer with another leader epoch may know a later leader.
	if l.request.LeaderEpoch != ident.UnknownEpoch && l.request.LeaderEpoch != epoch || op.route.rejects(&l.result) {
		l.reject(kerr.NotLeaderForPartition)
		return true
	}
	l.response.PreferredReadReplica = int32(leader)
	if !current {
		// This broker's metadata may be stale too. Java and librdkafka request metadata from a broker that they are connected
		// to, and refresh it when a connection closes.
		op.req.CloseAfterReply(errLeaseEnded)
	}
	return true
}

// watchLease sets the follower replica from which a partition is read, or nil. An idle partition is not evaluated, so a timer
// notices the end of its lease.
func (r *fetchReader) watchLease(p *readerPart, follower *replicas.Replica) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p.Of.follower = follower
	if follower != nil && r.leaseTimer == nil {
		r.leaseTimer = time.AfterFunc(leaseCheckInterval, r.checkLeases)
	}
}

// checkLeases has the partitions evaluated whose leases have ended. It closes the connection of a request that is blocked in
// a replica: the consumer then either returns to the leader, or reconnects and is redirected.
func (r *fetchReader) checkLeases() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.op == nil && (r.closed || !r.session) {
		return
	}
	r.leaseTimer.Reset(leaseCheckInterval)
	now, ended := r.handler.clock.Now(), false
	r.parts.All(func(p *readerPart) {
		if p.Of.follower != nil && !p.Of.follower.Lease().Valid(now) {
			r.parts.MarkReady(p)
			ended = true
		}
	})
	switch op := r.op; {
	case op == nil:
	case op.evaluating && op.stalledChecks == maxStalledChecks:
		op.req.Abort(errStalled)
		r.leaseTimer.Stop()
	case op.evaluating:
		op.stalledChecks++
	case ended:
		op.wakeLocked(nil)
	}
}
