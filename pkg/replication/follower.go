package replication

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

type fetchState uint8

const (
	notFetching fetchState = iota
	fetching               // a fetch position is given out
	appending              // fetched batches are with the executor
	truncating             // a truncation is with the executor
	backingOff             // until fetcherState.until
	fenced                 // this leader epoch is over; waits for metadata
)

// fetcherState exists while role is Follower.
type fetcherState struct {
	state fetchState
	// heard: the leader of this epoch has confirmed the log by an answer without an error or a divergence.
	heard bool
	until ident.Instant // of backingOff
	// early is the last pause while one answer after the other says that the leader does not know yet what this follower
	// knows, else 0.
	early time.Duration

	// What the last answer without an error or a divergence said, also while its batches are being appended.
	leaderHW, leaderLogStart ident.Offset
	leaderLog                LeaderLog
	// keeping: KeptForCorruptLeader was reported in this leader epoch.
	keeping bool
	// compared: this leader has chosen the log's end, in its epoch comparedEpoch. A log that is left without epochs names
	// that one in its fetches.
	compared      bool
	comparedEpoch ident.Epoch
	// reached: see ReachedLeader.
	reached bool
}

func (f *fetcherState) retryAt() ident.Instant {
	if f.state == backingOff {
		return f.until
	}
	return ident.Never
}

// FetchPosition is the question that a follower puts to its leader next.
type FetchPosition struct {
	Leader           ident.NodeID
	LeaderEpoch      ident.Epoch
	Offset           ident.Offset
	LastFetchedEpoch ident.Epoch // -1: the log is empty, nothing to compare
	LogStart         ident.Offset
	HighWatermark    ident.Offset
	// LogStartPending is the number of offsets below LogStart that a restart would bring back.
	LogStartPending ident.Offset
	// CompactionBasis is set by the executor while the log lacks records that were compacted in favour of records beyond its
	// end. The leader must have that epoch up to that offset. End is 0 otherwise.
	CompactionBasis EpochEnd
}

// NextFetch is the fetch that this replica wants to send now, if any. Effects.Fetcher tells when to ask again.
// Under flush: Always there is none before the log is flushed, since the offset is what this replica vouches for.
func (r *Replica) NextFetch() (FetchPosition, bool) {
	flushed := r.acked() == r.log.EndOffset()
	if r.role != Follower || r.fetcher.state != fetching || !flushed {
		return FetchPosition{}, false
	}
	return r.fetchPosition(), true
}

// ReachedLeader says whether this follower has, in this leader epoch, once had all that its leader called committed. From
// then on the leader's high watermark may wait for it, though it is not in the ISR yet, so it must not be throttled
// (KIP-73 exempts it as well). Effects.Fetcher tells when to ask again.
func (r *Replica) ReachedLeader() bool { return r.role == Follower && r.fetcher.reached }

// LeaderLog returns what the leader reported in the last response that this follower used. While Effects.AppendFetched is
// carried out, that is the response with the batches.
func (r *Replica) LeaderLog() LeaderLog { return r.fetcher.leaderLog }

func (r *Replica) fetchPosition() FetchPosition {
	p := FetchPosition{
		Leader: r.meta.Leader, LeaderEpoch: r.meta.LeaderEpoch, Offset: r.log.EndOffset(),
		LastFetchedEpoch: r.log.LatestEpoch(), LogStart: r.log.StartOffset(), HighWatermark: r.hw,
		LogStartPending: r.logStartPending(),
	}
	if p.LastFetchedEpoch == ident.UnknownEpoch && r.fetcher.compared {
		p.LastFetchedEpoch = r.fetcher.comparedEpoch
	}
	return p
}

// awaits reports whether a response is to exactly the fetch that this replica would send now. Any other is stale.
func (r *Replica) awaits(ev *FetchResponse) bool {
	if r.role != Follower || r.fetcher.state != fetching {
		return false
	}
	p := r.fetchPosition()
	return ev.LeaderEpoch == p.LeaderEpoch && ev.Offset == p.Offset && ev.LastFetchedEpoch == p.LastFetchedEpoch
}

// fetchResponse applies a response that the replica awaits.
func (r *Replica) fetchResponse(now ident.Instant, ev FetchResponse, out *Effects) {
	if ev.Code == None || ev.LeaderLog.ReportsCorruption { // a read of corrupt records fails
		r.fetcher.leaderLog = ev.LeaderLog
	}
	switch ev.Code {
	case None:
		switch {
		case ev.Diverging != NoEpochEnd:
			r.diverged(now, ev, out)
		case ev.MissesTombstones:
			r.resetForTombstones(now, ev, out)
		default:
			r.useBatches(now, ev, out)
		}
	case OffsetOutOfRange:
		r.outOfRange(now, ev, out)
	case OffsetMovedToTieredStorage:
		r.seed(now, ev, out)
	case FencedLeaderEpoch:
		r.fetcher.state = fenced
		out.Fetcher = true
	case UnknownLeaderEpoch, NotLeaderOrFollower, UnknownTopicID, UnknownTopicOrPartition:
		r.awaitLeader(now, out)
	default:
		r.backOff(now, out)
	}
}

// useBatches takes the batches up to the first of an epoch above the question's: a former leader that truncates
// while it sends ships those (KAFKA-18723).
func (r *Replica) useBatches(now ident.Instant, ev FetchResponse, out *Effects) {
	n := 0
	for n < len(ev.Batches) && ev.Batches[n].Epoch <= ev.LeaderEpoch {
		n++
	}
	r.fetcher.early, r.fetcher.heard = 0, true
	r.fetcher.leaderHW, r.fetcher.leaderLogStart = ev.HighWatermark, ev.LeaderLogStart
	switch {
	case n > 0:
		r.fetcher.state = appending
		out.AppendFetched = n
	case len(ev.Batches) > 0:
		r.backOff(now, out)
	default:
		r.followLeader(now, out)
		r.maybeRefilled(true, out)
		out.Fetcher = true
	}
}

func (r *Replica) fetchedAppended(now ident.Instant, out *Effects) {
	if r.role != Follower || r.fetcher.state != appending {
		return
	}
	r.fetcher.state = fetching
	out.Flush = out.Flush || r.cfg.FlushAlways
	out.Fetcher = true
	r.followLeader(now, out)
	r.maybeRefilled(false, out)
}

// followLeader takes over the leader's high watermark, as far as this log goes. It never goes back by it: a leader
// that has just been elected lags behind what is known to be committed.
func (r *Replica) followLeader(now ident.Instant, out *Effects) {
	r.fetcher.reached = r.fetcher.reached || r.log.EndOffset() >= r.fetcher.leaderHW
	if hw := min(r.fetcher.leaderHW, r.log.EndOffset()); hw > r.hw {
		r.hw = hw
		out.HighWatermark = true
	}
	r.uploaded = min(r.fetcher.leaderLog.Uploaded, r.log.EndOffset())
	r.uploadsLostBelow = r.fetcher.leaderLog.UploadsLostBelow
	r.wakeConsumers(now, out)
	if start := r.fetcher.leaderLogStart; start > r.log.StartOffset() && start <= r.hw {
		out.RaiseLogStart = &start
	}
}

func (r *Replica) fetchedRefused(now ident.Instant, ev FetchedRefused, out *Effects) {
	if r.role != Follower || r.fetcher.state != appending {
		return
	}
	if ev.DiskFull {
		r.followLeader(now, out)
	}
	r.backOff(now, out)
}

// firstEarlyRetry is the pause after the first answer of a leader that has not heard yet that it leads.
const firstEarlyRetry = 20 * time.Millisecond

// awaitLeader: metadata reaches the nodes milliseconds apart, and the new leader's produces wait for this follower. So
// it asks again soon, after twice the pause each time, up to that of any other error.
func (r *Replica) awaitLeader(now ident.Instant, out *Effects) {
	r.fetcher.early = min(r.cfg.FetchBackoff, max(firstEarlyRetry, 2*r.fetcher.early))
	r.backOffFor(now, r.fetcher.early, out)
}

func (r *Replica) backOff(now ident.Instant, out *Effects) {
	r.backOffFor(now, r.cfg.FetchBackoff, out)
}

func (r *Replica) backOffFor(now ident.Instant, pause time.Duration, out *Effects) {
	r.fetcher.state = backingOff
	r.fetcher.until = now.Add(pause)
	out.Fetcher = true
}

func (r *Replica) fetcherTimer(now ident.Instant, out *Effects) {
	if r.fetcher.state == backingOff && now >= r.fetcher.until {
		r.fetcher.state = fetching
		out.Fetcher = true
	}
}
