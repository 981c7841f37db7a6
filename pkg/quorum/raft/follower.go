package raft

import (
	"fmt"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// sentFetch is a fetch in flight.
type sentFetch struct {
	correlation uint64 // 0 when there is none
	offset      ident.Offset
	sentAt      ident.Instant
	deadline    ident.Instant
	asked       int32 // its MaxBytes
}

// fetcher has the fetches of a follower, or of a node in search of the leader.
type fetcher struct {
	// sentFetch is the oldest fetch in flight. later has those that overlap it, to the same target in the same epoch.
	sentFetch
	later   []sentFetch
	to      target
	epoch   ident.Epoch
	retryAt ident.Instant
	// roundTrip is the estimate for the current leader, or 0. Fetches overlap until overlapUntil (distant.go).
	roundTrip    time.Duration
	overlapUntil ident.Instant
	// pieceBytes limits the next fetch; 0 is the limits of the configuration. It follows what the link carries within
	// the timeout.
	pieceBytes int32
	// appending: fetched records are on their way into the log; highWatermark is what came with them.
	appending     bool
	highWatermark ident.Offset
	// truncating: the log is about to be cut.
	truncating bool
	// storing: a piece of a snapshot is on its way to the disk, or the whole is being installed.
	storing bool
	// askOther: the last fetch from the leader failed, so the next one goes elsewhere (target.go).
	askOther bool
	rotation int
	// detour is where the leader was reached when it was not where it says it is.
	detour []Endpoint
}

// fetchDue is when maybeFetch has something to do.
func (n *Node) fetchDue() ident.Instant {
	f := &n.fetch
	switch {
	case f.correlation != 0:
		return min(f.deadline, n.overlapDue())
	case n.fetchBlocked():
		return ident.Never
	}
	if _, ok := n.fetchTarget(); !ok {
		return ident.Never
	}
	return f.retryAt
}

// fetchBlocked: a fetch says that all below its offset is on disk, so it waits until that is so. Observers
// wait too: the leader may already count one that does not know yet that it became a voter.
func (n *Node) fetchBlocked() bool {
	return n.fetch.writing() || n.flushed < n.log.EndOffset()
}

func (f *fetcher) writing() bool { return f.appending || f.truncating || f.storing }

func (n *Node) maybeFetch() {
	f := &n.fetch
	if f.correlation != 0 && n.now >= f.deadline {
		f.abandon()
		n.askForLess()
		n.fetchLost(fmt.Errorf("node %d did not respond to a fetch within %v", f.to.id, n.cfg.FetchMaxWait+n.cfg.RequestTimeout))
	}
	if f.correlation != 0 {
		n.maybeOverlap()
		return
	}
	if n.fetchBlocked() || n.now < f.retryAt {
		return
	}
	to, ok := n.fetchTarget()
	if !ok {
		return
	}
	if to.other {
		f.rotation++
	}
	f.to, f.epoch = to, n.vote.Epoch
	if n.download != nil && n.role == Follower && to.id == n.vote.Leader {
		maxBytes := n.pieceBytes(n.download.chunkBytes)
		f.sentFetch = n.sendToTarget(n.fetchSnapshotRequest(maxBytes), maxBytes)
		return
	}
	maxBytes := n.pieceBytes(n.cfg.FetchMaxBytes)
	f.sentFetch = n.sendToTarget(n.fetchRequest(maxBytes, n.cfg.FetchMaxWait), maxBytes)
}

func (n *Node) fetchRequest(maxBytes int32, maxWait time.Duration) *FetchRequest {
	return &FetchRequest{
		ClusterID:     n.cfg.ClusterID,
		Replica:       n.cfg.Self,
		Epoch:         n.fetch.epoch,
		Offset:        n.log.EndOffset(),
		LastEpoch:     n.lastEpoch(),
		HighWatermark: n.highWatermark,
		MaxBytes:      maxBytes,
		MaxWait:       maxWait,
	}
}

func (n *Node) sendToTarget(request Message, maxBytes int32) sentFetch {
	return sentFetch{
		correlation: n.sendTo(n.fetch.to.endpoints, n.fetch.to.id, request), offset: n.log.EndOffset(), asked: maxBytes,
		sentAt: n.now, deadline: n.now.Add(n.cfg.FetchMaxWait + n.cfg.RequestTimeout),
	}
}

// onFetchReceiving restarts the timeout of the fetch in flight. It does not delay an election.
func (n *Node) onFetchReceiving(ev FetchReceiving) {
	if f := &n.fetch; f.correlation == ev.Correlation {
		f.deadline = n.now.Add(n.cfg.FetchMaxWait + n.cfg.RequestTimeout)
	}
}

// SmallestFetchBytes is the lowest MaxBytes to which timeouts reduce a fetch.
const SmallestFetchBytes = 16 << 10

func (n *Node) pieceBytes(limit int32) int32 {
	if n.fetch.pieceBytes == 0 {
		return limit
	}
	return min(limit, n.fetch.pieceBytes)
}

// askForLess follows a fetch that failed when much of its time was over: the link may be too slow for that much, and
// asking for as much again would get nowhere for ever.
func (n *Node) askForLess() {
	if f := &n.fetch; 2*n.now.Sub(f.sentAt) >= n.cfg.FetchMaxWait+n.cfg.RequestTimeout {
		f.pieceBytes = max(f.asked/2, min(SmallestFetchBytes, f.asked))
	}
}

// askForMore follows an answer that was as long as it might be and came so fast that one twice as long would have come
// in good time. A short one says nothing of the link.
func (n *Node) askForMore(length int) {
	f := &n.fetch
	if f.pieceBytes != 0 && 2*length >= int(f.asked) && 4*n.now.Sub(f.sentAt) <= n.cfg.FetchMaxWait+n.cfg.RequestTimeout {
		if f.pieceBytes *= 2; f.pieceBytes >= max(n.cfg.FetchMaxBytes, n.cfg.SnapshotChunkBytes) {
			f.pieceBytes = 0
		}
	}
}

// fetchFailed pauses before the next try.
func (n *Node) fetchFailed(why error) {
	n.trouble = why
	n.fetch.retryAt = n.retryAt()
	n.fetch.askOther = n.role == Follower && n.fetch.to.id == n.vote.Leader && !n.fetch.to.other
}

// fetchLost is fetchFailed for one that got no answer.
func (n *Node) fetchLost(why error) {
	n.fetchFailed(why)
	n.fetch.detour = nil
}

func (n *Node) onFetchResponse(r Response) {
	f := &n.fetch
	later, overlapUntil := f.later, f.overlapUntil
	f.abandon() // Only an ordinary response lets the later fetches continue.
	if r.Err != nil {
		n.askForLess()
		n.fetchLost(fmt.Errorf("fetch from node %d: %w", r.From, r.Err))
		return
	}
	epoch, offset, from := f.epoch, f.offset, f.to.id
	if m, ok := r.Msg.(*FetchSnapshotResponse); ok {
		n.askForMore(len(m.Bytes))
		n.onFetchSnapshotResponse(m, from, epoch)
		return
	}
	m, ok := r.Msg.(*FetchResponse)
	if !ok {
		n.fatal("unexpected response %T to a fetch", r.Msg)
		return
	}
	n.askForMore(len(m.Records))
	role := n.role
	n.learn(m.Current)
	if m.Code != None {
		if n.role == role && n.vote.Epoch == epoch {
			n.fetchFailed(fmt.Errorf("fetch from node %d at offset %d, epoch %d: error %d", from, offset, epoch, m.Code))
		}
		if m.Code == OffsetOutOfRange {
			n.trouble = fmt.Errorf("the log of node %d starts at %d, after the local log end offset %d, and it offers no snapshot; waiting for it to take a new one",
				from, m.LogStartOffset, offset)
		}
		return
	}
	// Used only if it comes from the leader that is followed now, in the epoch that it was requested in. The log may
	// have grown since, by the responses to overlapping fetches. It is then a prefix of the leader's.
	ordinary := m.Diverging == nil && m.Snapshot == nil
	if n.role != Follower || from != n.vote.Leader || epoch != n.vote.Epoch || f.writing() ||
		!ordinary && (offset != n.log.EndOffset() || n.fetchBlocked()) {
		f.retryAt = n.retryAt()
		return
	}
	n.heardLeader()
	n.leaderHighWatermark = m.HighWatermark
	f.measureRoundTrip(n.now.Sub(f.sentAt))
	if ordinary {
		if f.overlapUntil = overlapUntil; len(later) > 0 {
			f.sentFetch, f.later = later[0], later[1:]
		}
	}
	switch {
	case m.Diverging != nil:
		n.onDiverging(*m.Diverging)
	case m.Snapshot != nil:
		n.onSnapshotOffered(*m.Snapshot, m.HighWatermark)
	case len(m.Records) > 0:
		n.receivedRecords(len(m.Records))
		f.appending, f.highWatermark = true, m.HighWatermark
		n.out.Append = &FetchedRecords{Offset: offset, Epoch: epoch, Records: m.Records}
	default:
		n.raiseHighWatermark(min(m.HighWatermark, offset))
	}
}

// heardLeader notes that the leader answered, and lives.
func (n *Node) heardLeader() {
	n.fetchedFromLeader, n.leaderResigned = true, false
	n.leaderless = 0
	n.fetchDeadline = n.now.Add(n.fetchTimeout())
	n.fetch.askOther = false
	if n.fetch.to.other {
		n.fetch.detour = n.fetch.to.endpoints
	}
	n.trouble = nil
}

// onDiverging cuts the log to where it can still agree with the leader's. What is committed is never cut: if
// the leader lacks it, the quorum is broken and going on would make it worse (KAFKA-12460).
func (n *Node) onDiverging(d EpochEnd) {
	end := n.log.EndOffset()
	to := n.log.StartOffset()
	if epoch, own, ok := n.epochEnd(d.Epoch); ok {
		to = own
		if epoch == d.Epoch {
			to = min(own, d.End)
		}
	}
	to = max(to, n.log.StartOffset())
	switch {
	case to < n.highWatermark:
		n.fatal("leader %d reports divergence at epoch %d, offset %d; truncating to %d would lose records below the high watermark %d",
			n.vote.Leader, d.Epoch, d.End, to, n.highWatermark)
	case to >= end:
		n.fetchFailed(fmt.Errorf("leader %d reports divergence at epoch %d, offset %d, but the log ends at %d", n.vote.Leader, d.Epoch, d.End, end))
	default:
		n.fetch.truncating = true
		n.out.Truncate = &to
	}
}
