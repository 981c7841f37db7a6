package raft

import (
	"fmt"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// fetcher sends Fetch and FetchSnapshot: to the leader for a Follower, and to each voter in turn for an Unattached node.
// It decides when to send; targets decides where, size decides how much, and window tracks the requests in flight.
type fetcher struct {
	*localReplica
	installer *snapshotInstaller
	targets   fetchTargets
	size      fetchSize
	window    fetchWindow

	// retryAt is the earliest time of the next fetch.
	retryAt ident.Instant
	// err is the reason for the last failure. A response from the leader or a transition clears it.
	err error
	// leaderHighWatermark is the high watermark in the last Fetch response that was applied.
	leaderHighWatermark ident.Offset
}

func newFetcher(local *localReplica, installer *snapshotInstaller) *fetcher {
	return &fetcher{
		localReplica: local,
		installer:    installer,
		targets:      fetchTargets{localReplica: local},
		size:         fetchSize{cfg: local.cfg},
		window:       fetchWindow{localReplica: local},
	}
}

// reset runs on every transition. The fetch size and the rotation of targets describe the network, so they are kept.
func (f *fetcher) reset() {
	f.window.abandon()
	f.window.roundTrip = 0
	f.retryAt = 0
	f.err = nil
}

// writing reports whether the caller has yet to report the result of a write that a response caused.
func (f *fetcher) writing() bool { return f.log.appending || f.log.truncating || f.installer.writing }

// blocked keeps the follower's half of MajorityReached. A fetch acknowledges every record below its offset, so it waits
// until the log is flushed. Observers wait too, because the leader may already count one as a voter.
func (f *fetcher) blocked() bool { return f.writing() || f.log.hasUnflushed() }

func (f *fetcher) deadline() ident.Instant {
	if oldest := f.window.oldest(); oldest != nil {
		return min(oldest.timeout, f.overlapDue())
	}
	if f.blocked() {
		return ident.Never
	}
	if _, ok := f.targets.peek(); !ok {
		return ident.Never
	}
	return f.retryAt
}

// poll expires the oldest fetch, and sends the next one if it is due.
func (f *fetcher) poll() {
	now := f.timers.now
	if oldest := f.window.oldest(); oldest != nil && now >= oldest.timeout {
		f.lost(*oldest, fmt.Errorf("node %d did not respond to a fetch within %v", oldest.to, f.cfg.fetchRequestTimeout()))
	}
	switch {
	case f.window.oldest() != nil:
		if now >= f.overlapDue() {
			f.sendOverlapping()
		}
	case !f.blocked() && now >= f.retryAt:
		f.sendNext()
	}
}

// sendNext requests the next chunk of the snapshot in progress, or else the next records.
func (f *fetcher) sendNext() {
	if !f.targets.advance() {
		return
	}
	if d := f.installer.download; d != nil && f.state.follows(f.targets.current.id, f.state.Epoch) {
		maxBytes := f.size.limit(d.chunkBytes)
		f.send(f.installer.chunkRequest(maxBytes), maxBytes)
		return
	}
	maxBytes := f.size.limit(f.cfg.FetchMaxBytes)
	f.send(f.fetchRequest(maxBytes, f.cfg.FetchMaxWait), maxBytes)
}

func (f *fetcher) fetchRequest(maxBytes int32, maxWait time.Duration) *FetchRequest {
	return &FetchRequest{
		ClusterID:     f.cfg.ClusterID,
		Replica:       f.cfg.Self,
		Epoch:         f.state.Epoch,
		Offset:        f.log.EndOffset(),
		LastEpoch:     f.log.lastEpoch(),
		HighWatermark: f.log.highWatermark,
		MaxBytes:      maxBytes,
		MaxWait:       maxWait,
	}
}

func (f *fetcher) send(request Message, maxBytes int32) {
	to := f.targets.current
	f.window.add(sentFetch{
		correlation: f.out.send(to.id, to.endpoints, request),
		to:          to.id,
		epoch:       f.state.Epoch,
		offset:      f.log.EndOffset(),
		maxBytes:    maxBytes,
		sentAt:      f.timers.now,
		timeout:     f.timers.now.Add(f.cfg.fetchRequestTimeout()),
	})
}

// extendTimeout restarts the timeout of a request whose response is arriving slowly. It does not delay an election.
func (f *fetcher) extendTimeout(correlation uint64) {
	if oldest := f.window.oldest(); oldest != nil && oldest.correlation == correlation {
		oldest.timeout = f.timers.now.Add(f.cfg.fetchRequestTimeout())
	}
}

// succeed records that the current target is the leader, and serves fetches.
func (f *fetcher) succeed() {
	f.err = nil
	f.targets.reachedLeader()
}

// backOff abandons the fetches in flight, and pauses before the next one.
func (f *fetcher) backOff() {
	f.window.abandon()
	f.retryAt = f.timers.nextRetry()
}

// fail backs off. If the leader was the target, the next fetch tries another one.
func (f *fetcher) fail(err error) {
	f.err = err
	f.backOff()
	f.targets.failed()
}

// failAtLeader is fail for an error that does not put the leader or its endpoints in doubt.
func (f *fetcher) failAtLeader(err error) {
	f.fail(err)
	f.targets.skipLeader = false
}

// requestFailed handles a transport error.
func (f *fetcher) requestFailed(sent sentFetch, r Response) {
	f.lost(sent, fmt.Errorf("fetch from node %d: %w", r.From, r.Err))
}

// lost handles a fetch without a response. The endpoints may be wrong, or the link too slow for its size.
func (f *fetcher) lost(sent sentFetch, err error) {
	f.size.shrink(sent, f.timers.now)
	f.targets.detour = nil
	f.fail(err)
}

// rejected handles an error code. If the response caused a transition, the next fetch needs no backoff.
func (f *fetcher) rejected(sent sentFetch, m *FetchResponse, transitioned bool) {
	if !transitioned {
		f.fail(fmt.Errorf("fetch from node %d at offset %d, epoch %d: error %d", sent.to, sent.offset, sent.epoch, m.Code))
	}
	if m.Code == OffsetOutOfRange {
		f.err = fmt.Errorf("the log of node %d starts at %d, after the local log end offset %d, and it offers no snapshot; waiting for it to take a new one",
			sent.to, m.LogStartOffset, sent.offset)
	}
}
