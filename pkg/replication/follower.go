package replication

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// fetchState is a follower's place in its fetch loop. It leaves fetching because of a response or a discard, and
// returns to it when the resulting work or backoff ends.
type fetchState uint8

const (
	fetching   fetchState = iota // NextFetch returns a request, and the follower accepts its response
	appending                    // the executor is appending the fetched batches
	truncating                   // the executor is truncating the log
	backingOff                   // an error delays the next fetch
	fenced                       // the leader has a later epoch, so the follower waits for metadata
)

// firstElectionBackoff is the first delay after a response from a leader that has not yet learned of its election.
const firstElectionBackoff = 20 * time.Millisecond

// follower is the Follower role during one leader epoch. It never decides whether it is in sync: it fetches, and the
// leader draws the conclusions.
type follower struct {
	cfg       *Config
	cluster   Cluster
	log       *replicaLog
	partition *partitionState
	repair    *repair

	state   fetchState
	retryAt ident.Instant // ends backingOff
	// electionBackoff is the last delay of awaitLeader. A successful response resets it to 0.
	electionBackoff time.Duration

	// verified is set once the leader has responded without an error or a divergence.
	verified bool
	// These come from the last such response, including one whose batches are still being appended.
	leaderHighWatermark ident.Offset
	leaderLogStart      ident.Offset
	// leaderLog comes from the last response that had no error or that reported corruption.
	leaderLog LeaderLog
	// reachedLeader is set once the log has reached leaderHighWatermark. A truncation resets it.
	reachedLeader bool

	// divergedEpoch is the leader's epoch at the offset to which this log was last truncated, or ident.UnknownEpoch. A
	// log that is left without epochs sends it as its last fetched epoch, so that the leader can still compare.
	divergedEpoch ident.Epoch
	// reportedCorruptLeader limits the KeptForCorruptLeader fact to one per leader epoch.
	reportedCorruptLeader bool

	consumers delayedFetches
}

func newFollower(cfg *Config, cluster Cluster, log *replicaLog, partition *partitionState, repair *repair) *follower {
	return &follower{
		cfg: cfg, cluster: cluster, log: log, partition: partition, repair: repair,
		state: fetching, divergedEpoch: ident.UnknownEpoch,
	}
}

func (f *follower) handle(now ident.Instant, event Event, out *Effects) {
	switch ev := event.(type) {
	case FetchResponse:
		if f.expects(&ev) {
			f.handleResponse(now, &ev, out)
		}
	case FetchedAppended:
		if f.state == appending {
			f.appended(out)
		}
	case FetchedRejected:
		if f.state == appending {
			f.appendRejected(now, ev, out)
		}
	case TruncateDone:
		f.consumers.wakeAll(out) // their offsets may be gone
		if f.state == truncating {
			f.log.requestFlush(out)
			f.setState(fetching, out)
		}
	case TruncateRejected:
		// After the backoff, the controller has usually removed this corrupt replica from the ISR.
		if f.state == truncating {
			f.divergedEpoch = ident.UnknownEpoch
			f.backOff(now, out)
		}
	case FlushDone:
		out.Fetcher = true
	case LogStartCheckpointed:
		// A deletion may wait for the next fetch, which reports the durable log start. The last stable offset rises if
		// the log has forgotten the transactions below its start.
		out.Fetcher = true
		f.consumers.wake(out, f.readableChanged)
	case CancelFetch:
		f.consumers.cancel(ev.Token)
	}
}

// partitionChanged reacts to a new ISR or assignment within the leader epoch.
func (f *follower) partitionChanged(out *Effects) {
	out.Fetcher = true // ISR membership determines how the executor fetches
	if !f.servesConsumers() {
		f.consumers.wakeAll(out)
	}
}

// tick ends a backoff that is over, and discards corrupt records as soon as that is safe.
func (f *follower) tick(now ident.Instant, out *Effects) {
	if f.state == backingOff && now >= f.retryAt {
		f.setState(fetching, out)
	}
	f.maybeDiscard(out)
}

func (f *follower) nextDeadline() ident.Instant {
	if f.state == backingOff {
		return f.retryAt
	}
	return ident.Never
}

// setState changes the state and notifies the executor's fetcher.
func (f *follower) setState(state fetchState, out *Effects) {
	f.state = state
	out.Fetcher = true
}

// nextFetch returns the fetch to send now, if any. Its offset acknowledges the whole log, so it waits for a required
// flush.
func (f *follower) nextFetch() (FetchPosition, bool) {
	if f.state != fetching || f.log.awaitsFlush() {
		return FetchPosition{}, false
	}
	return FetchPosition{
		Leader: f.partition.Leader, LeaderEpoch: f.partition.LeaderEpoch,
		Offset: f.log.EndOffset(), LastFetchedEpoch: f.lastFetchedEpoch(), HighWatermark: f.log.highWatermark,
		LogStart: f.log.StartOffset(), LogStartPending: f.log.logStartPending(),
	}, true
}

func (f *follower) lastFetchedEpoch() ident.Epoch {
	if epoch := f.log.LatestEpoch(); epoch != ident.UnknownEpoch {
		return epoch
	}
	return f.divergedEpoch
}

// expects reports whether a response belongs to exactly the fetch that the follower would send now.
//
// Invariant LogMatching: the leader compared the logs at the position in the request. Its response is void for any
// other position or leader epoch.
func (f *follower) expects(ev *FetchResponse) bool {
	samePosition := ev.Offset == f.log.EndOffset() && ev.LastFetchedEpoch == f.lastFetchedEpoch()
	return f.state == fetching && ev.LeaderEpoch == f.partition.LeaderEpoch && samePosition
}

func (f *follower) handleResponse(now ident.Instant, ev *FetchResponse, out *Effects) {
	if ev.Code == None || ev.LeaderLog.ReportsCorruption { // reading corrupt records is an error
		f.leaderLog = ev.LeaderLog
	}
	switch ev.Code {
	case None:
		switch {
		case ev.Diverging != NoEpochEnd:
			f.truncateDiverged(now, ev, out)
		case ev.MissesTombstones:
			f.resetForTombstones(now, ev, out)
		default:
			f.acceptBatches(now, ev, out)
		}
	case OffsetOutOfRange:
		f.handleOutOfRange(now, ev, out)
	case OffsetMovedToTieredStorage:
		f.skipToSeed(now, ev, out)
	case FencedLeaderEpoch:
		f.setState(fenced, out)
	case UnknownLeaderEpoch, NotLeaderOrFollower, UnknownTopicID, UnknownTopicOrPartition:
		f.awaitLeader(now, out)
	default:
		f.backOff(now, out)
	}
}

// acceptBatches handles a successful response.
func (f *follower) acceptBatches(now ident.Instant, ev *FetchResponse, out *Effects) {
	f.verified = true
	f.electionBackoff = 0
	f.leaderHighWatermark = ev.HighWatermark
	f.leaderLogStart = ev.LeaderLogStart

	// Invariant LogMatching: a deposed leader that truncates and refetches while it sends a response can include
	// batches of a later epoch, which do not continue this log (KAFKA-18723).
	n := 0
	for n < len(ev.Batches) && ev.Batches[n].Epoch <= ev.LeaderEpoch {
		n++
	}
	switch {
	case n > 0:
		f.state = appending
		out.AppendFetched = n
	case len(ev.Batches) > 0:
		f.backOff(now, out)
	default:
		f.adoptLeaderOffsets(out)
		f.maybeFinishRepair(true, out)
		out.Fetcher = true
	}
}

func (f *follower) appended(out *Effects) {
	f.setState(fetching, out)
	f.log.requestFlush(out)
	f.adoptLeaderOffsets(out)
	f.maybeFinishRepair(false, out)
}

func (f *follower) appendRejected(now ident.Instant, ev FetchedRejected, out *Effects) {
	if ev.DiskFull {
		f.adoptLeaderOffsets(out) // the leader's deletions and uploads can free space
	}
	f.backOff(now, out)
}

// adoptLeaderOffsets takes the leader's high watermark, log start and uploads, as far as this log reaches.
//
// Invariant MonotonicHighWatermark: a new leader's high watermark can be lower than this follower's, which then stays.
func (f *follower) adoptLeaderOffsets(out *Effects) {
	end := f.log.EndOffset()
	if end >= f.leaderHighWatermark {
		f.reachedLeader = true
	}
	f.log.raiseHighWatermark(min(f.leaderHighWatermark, end), out)
	f.log.setUploaded(f.leaderLog.Uploaded)
	f.log.uploadsLostBelow = f.leaderLog.UploadsLostBelow
	f.consumers.wake(out, f.readableChanged)
	if f.leaderLogStart > f.log.StartOffset() && f.leaderLogStart <= f.log.highWatermark {
		out.RaiseLogStart = new(f.leaderLogStart)
	}
}

// awaitLeader retries soon, with exponential backoff up to FetchBackoff. Brokers read a metadata record milliseconds
// apart, and the new leader's acks=all produces wait for this follower.
func (f *follower) awaitLeader(now ident.Instant, out *Effects) {
	f.electionBackoff = min(f.cfg.FetchBackoff, max(firstElectionBackoff, 2*f.electionBackoff))
	f.retryAt = now.Add(f.electionBackoff)
	f.setState(backingOff, out)
}

func (f *follower) backOff(now ident.Instant, out *Effects) {
	f.retryAt = now.Add(f.cfg.FetchBackoff)
	f.setState(backingOff, out)
}
