package kafkaapi

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// UnreachableLeaders tracks the leaders that this broker's replica fetchers cannot reach. A Metadata response that
// names such a leader would keep most clients from refreshing for seconds, although a new leader is elected much
// sooner. It is therefore delayed until the leader changes, responds again, or its session must have expired.
type UnreachableLeaders struct {
	limit time.Duration // how long a response may be delayed after a leader's first failure

	mu      sync.Mutex
	since   map[ident.NodeID]time.Time
	changed chan struct{} // closed at the next change that can end a delay
}

// NewUnreachableLeaders returns a tracker in which all leaders are reachable.
func NewUnreachableLeaders(timing config.Timing) *UnreachableLeaders {
	return &UnreachableLeaders{limit: timing.SessionTimeout + timing.HeartbeatInterval, since: map[ident.NodeID]time.Time{}, changed: make(chan struct{})}
}

// FetchFailed marks a leader as unreachable.
func (m *UnreachableLeaders) FetchFailed(leader ident.NodeID, err error) {
	if errors.Is(err, context.Canceled) {
		return // by this node itself
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, known := m.since[leader]; !known {
		m.since[leader] = time.Now()
	}
}

// FetchSucceeded marks a leader as reachable.
func (m *UnreachableLeaders) FetchSucceeded(leader ident.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, known := m.since[leader]; known {
		delete(m.since, leader)
		m.notify()
	}
}

// MetadataChanged forgets fenced brokers and re-evaluates the delayed responses.
func (m *UnreachableLeaders) MetadataChanged(image *metadata.Image) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.since) == 0 {
		return
	}
	for id := range m.since {
		if b, ok := image.Broker(id); !ok || b.Fenced {
			delete(m.since, id)
		}
	}
	m.notify()
}

func (m *UnreachableLeaders) notify() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// wait returns the time until every unreachable leader in a response from this image has been so for limit, or 0, and a channel
// that is closed if that may change.
func (m *UnreachableLeaders) wait(image *metadata.Image, body *kmsg.MetadataRequest, limit time.Duration) (atMost time.Duration, changed <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.since) == 0 {
		return 0, nil
	}
	for i := range body.Topics {
		topic, ok := requestedTopic(image, &body.Topics[i])
		if !ok {
			continue
		}
		for _, p := range topic.Partitions() {
			if since, missed := m.since[p.Leader]; missed {
				atMost = max(atMost, limit-time.Since(since))
			}
		}
	}
	return atMost, m.changed
}

// doubtFor covers the time in which the consumers that this broker has sent away look for the leader. It is limited, because an
// isolated broker cannot tell whether the quorum is lost, and clients must then get their metadata from it.
const doubtFor = 2 * replication.ReadLeaseDuration

var errDoubtfulMetadata = errors.New("this broker does not reach the quorum, and may name a former leader; the client will query another broker")

// handle serves Metadata. It delays the response while a requested partition's leader is unreachable.
func (h *metadataHandler) handle(req *wire.Request) {
	body := req.Body.(*kmsg.MetadataRequest)
	body.Topics = distinctTopics(body.Topics)
	// Responses are sent in order, and records of healthy partitions must not wait behind this one.
	if atMost, _ := h.unreachable.wait(h.image(), body, h.unreachable.limit); atMost <= 0 && !h.doubts(body) || req.BesideRecords {
		h.describeTopics(req)
		return
	}
	restore := req.ResetOnClose()
	go func() {
		h.awaitLeaders(req.Context(), body)
		if h.doubts(body) {
			req.Fail(errDoubtfulMetadata)
			return
		}
		restore()
		h.describeTopics(req)
	}()
}

// doubts reports whether a response may name a former leader to the consumers that this broker has just sent away. franz-go would
// keep that for 5 s, whereas it repeats a failed request at another broker immediately.
func (h *metadataHandler) doubts(body *kmsg.MetadataRequest) bool {
	if !h.isolation.active() {
		return false
	}
	remaining, _ := h.unreachable.wait(h.image(), body, doubtFor)
	return h.isolation.doubtsLeadership() || h.readAsFollower.Load() && remaining > 0
}

// awaitLeaders blocks until a Metadata response need no longer be delayed, or ctx ends.
func (h *metadataHandler) awaitLeaders(ctx context.Context, body *kmsg.MetadataRequest) {
	for ctx.Err() == nil {
		atMost, changed := h.unreachable.wait(h.image(), body, h.unreachable.limit)
		if atMost <= 0 {
			return
		}
		select {
		case <-changed:
		case <-time.After(atMost):
		case <-ctx.Done():
		}
	}
}
