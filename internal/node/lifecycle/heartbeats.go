package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// heartbeats sends a heartbeat each interval whether or not the one before has its answer: an answer that is lost, or a
// connection on which nothing arrives any more, costs one interval of the session, never the session (KAFKA-19294). Each
// that waits has a lane, that is a connection, of its own, the first one that is free, so that a node whose heartbeats
// are answered has one connection for them. A late answer still counts unless a newer one was there: where commits take
// longer than an interval, every answer is late.
type heartbeats struct {
	session *Session
	ended   chan heartbeatEnd
	flying  sync.WaitGroup

	// The rest belongs to the lifecycle's loop.
	busy     []bool // by lane
	sent     int64
	heard    int64 // the newest that was answered
	failures int   // in a row
	// fenceRequests counts the heartbeats in flight that ask for the broker to be fenced.
	fenceRequests int
	// deferred is set while a heartbeat waits for those to end.
	deferred bool
}

// heartbeatEnd is what became of one heartbeat.
type heartbeatEnd struct {
	lane     int
	number   int64
	epoch    int64 // the broker epoch that it was sent under
	fence    bool  // it asked for the broker to be fenced
	response *kmsg.BrokerHeartbeatResponse
	err      error
}

func newHeartbeats(l *Session) *heartbeats {
	timing := l.cfg.Timing
	// As many as are on their way at once when none is answered within its time, and one for a heartbeat that can't wait
	// for the interval's end.
	lanes := 2 + int(timing.RequestTimeout/timing.HeartbeatInterval)
	return &heartbeats{session: l, ended: make(chan heartbeatEnd, lanes), busy: make([]bool, lanes)}
}

// send sends a heartbeat of what the node wants now. With every lane busy it sends none: the end of any is news.
//
// Lanes do not preserve order, and the controller acts on the heartbeat that arrives last. A request to unfence
// therefore waits for earlier requests to fence, which could otherwise fence a broker that already reports ready.
func (h *heartbeats) send(ctx context.Context) {
	lane := slices.Index(h.busy, false)
	if lane < 0 {
		return
	}
	req := h.session.HeartbeatRequest()
	h.deferred = h.fenceRequests > 0 && !req.WantFence && !req.WantShutdown
	if h.deferred {
		return
	}
	if req.WantFence {
		h.fenceRequests++
	}
	h.busy[lane] = true
	h.sent++
	end := heartbeatEnd{lane: lane, number: h.sent, epoch: req.BrokerEpoch, fence: req.WantFence}
	h.flying.Go(func() {
		end.response, end.err = h.ask(ctx, lane, req)
		h.ended <- end // there is room for one of each lane
	})
}

func (h *heartbeats) ask(ctx context.Context, lane int, req *kmsg.BrokerHeartbeatRequest) (*kmsg.BrokerHeartbeatResponse, error) {
	name := ctrlclient.LaneHeartbeat
	if lane > 0 {
		name = fmt.Sprintf("%s-%d", ctrlclient.LaneHeartbeat, lane)
	}
	answer, err := h.session.controllers.Request(ctx, name, req)
	if err != nil {
		return nil, fmt.Errorf("heartbeat: %w", err)
	}
	resp, ok := answer.(*kmsg.BrokerHeartbeatResponse)
	if !ok {
		return nil, errors.New("unexpected response type for BrokerHeartbeat")
	}
	return resp, nil
}

// await takes note of what ends until the next attempt is due.
func (h *heartbeats) await(ctx context.Context, changed <-chan struct{}, timer *time.Timer) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-h.session.kick:
			return
		case <-changed:
			return
		case <-timer.C:
			return
		case end := <-h.ended:
			if h.finish(end, timer) {
				return
			}
		}
	}
}

// finish applies the outcome of a heartbeat and reports whether the next one is due immediately.
func (h *heartbeats) finish(end heartbeatEnd, timer *time.Timer) (due bool) {
	h.busy[end.lane] = false
	if end.fence {
		h.fenceRequests--
	}
	due = h.deferred && h.fenceRequests == 0
	switch {
	case end.epoch != h.session.Epoch(): // it belongs to another registration
		return due
	case end.number < h.heard:
		// A newer heartbeat was answered first. If this one reached the controller last, it may have undone that one.
		return due || end.err == nil && end.response.ErrorCode == 0 && end.response.IsFenced != h.session.Fenced()
	case end.err == nil:
		h.heard = end.number
		end.err = h.session.heartbeatAnswered(end.response)
	}
	if pause := h.note(end.err); end.err != nil {
		timer.Reset(pause)
		return false
	}
	return due
}

// note keeps what an attempt ended with, for people, and says how long to wait before the next one. After the first
// that failed not at all: it may be a connection that broke. Then a while, so that what fails at once is not asked in a
// hot loop.
func (h *heartbeats) note(err error) (pause time.Duration) {
	l := h.session
	l.mu.Lock()
	if err != nil && (l.lastError == nil || l.lastError.Error() != err.Error()) {
		l.logger.Info("broker registration or heartbeat failed; retrying", "error", err)
	}
	l.lastError = err
	l.mu.Unlock()
	timing := l.cfg.Timing
	if err == nil {
		h.failures = 0
		return timing.HeartbeatInterval
	}
	if h.failures++; h.failures == 1 {
		return 0
	}
	return timing.RetryBackoff + rand.N(timing.RetryBackoff)
}

// HeartbeatRequest returns the heartbeat for the broker's current state.
func (l *Session) HeartbeatRequest() *kmsg.BrokerHeartbeatRequest {
	failure, installing, slow := l.dir.Offline(), l.installing(), l.storage.SlowDisk()
	l.mu.Lock()
	defer l.mu.Unlock()
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.BrokerID, req.BrokerEpoch = int32(l.cfg.NodeID), l.brokerEpoch
	req.CurrentMetadataOffset = int64(l.applied) - 1
	req.WantShutdown = l.stopping
	// A broker whose only data directory is offline has nothing to serve.
	req.WantFence = (!l.caughtUp || failure != nil || installing || l.storage.NeedsFence(l.fenced)) && !l.stopping
	// What a failed disk was given may be lost; a full one lost nothing, and stays eligible.
	if failure != nil && failure.MayHaveLostWrites() {
		req.OfflineLogDirs = [][16]byte{l.cfg.DirectoryID}
	}
	if slow {
		controller.SaySlow(req)
	}
	logposition.SetReports(req, l.positionReports)
	l.positionReports = nil
	return req
}

// heartbeatAnswered acts on the controller's word.
func (l *Session) heartbeatAnswered(resp *kmsg.BrokerHeartbeatResponse) error {
	err := kerr.ErrorForCode(resp.ErrorCode)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		if errors.Is(err, kerr.StaleBrokerEpoch) || errors.Is(err, kerr.BrokerIDNotRegistered) {
			// Somebody unregistered this broker or registered it anew; only a new registration counts.
			l.brokerEpoch, l.fenced = -1, true
			l.releaseIfStopping()
		}
		if errors.Is(err, kerr.BrokerIDNotRegistered) {
			// A scale-down unregisters a broker and then stops it. Registering in between would undo the first step.
			l.registerAfter = time.Now().Add(l.cfg.Timing.SessionTimeout)
		}
		return fmt.Errorf("heartbeat: %w", err)
	}
	if l.fenced != resp.IsFenced {
		l.logger.Info("fencing changed", "fenced", resp.IsFenced)
	}
	l.fenced = resp.IsFenced
	l.queuePositionQueries(logposition.Queries(resp))
	if resp.ShouldShutdown {
		l.releaseIfStopping()
	}
	return nil
}

// releaseIfStopping ends the wait of Shutdown. The caller holds l.mu.
func (l *Session) releaseIfStopping() {
	if !l.stopping {
		return
	}
	select {
	case <-l.released:
	default:
		close(l.released)
	}
}
