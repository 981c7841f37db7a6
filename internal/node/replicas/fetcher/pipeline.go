package fetcher

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/relay"
	"github.com/highwater-io/highwater/pkg/replication"
)

// pipeline is a loop's state of pipelined replication, guarded by the loop's mutex. A session keeps its window for its
// whole life, so that the leader never holds more requests than the follower expects.
type pipeline struct {
	roundTrip fetchstream.RoundTrip
	window    int  // of the session: above 1 if it is pipelined
	counted   bool // in Fetchers.pipelined
	// The size of the last response's records, and its duration apart from the time that the leader held it.
	lastBytes int
	lastTook  time.Duration
	saturated bool
	// nextBy is when the response that the last one has announced is overdue, as it is if the leader throttles it.
	nextBy time.Time
	// streams has every replica of a pipelined session, and is empty otherwise.
	streams    map[Replica]*fetchstream.Receiver
	lastStream fetchstream.ID
}

func (p *pipeline) on() bool { return p.window > 1 }

// sendsAhead reports whether to add a request to those in flight. An idle session falls back to one.
func (p *pipeline) sendsAhead(inFlight int) bool {
	return p.lastBytes > 0 && inFlight < p.window && !p.congested(inFlight)
}

func (p *pipeline) congested(inFlight int) bool {
	return p.saturated && inFlight >= fetchstream.SaturatedWindow
}

// drains reports whether even an acknowledgement waits for the next response. Its request would carry more records, so
// the queue of a saturated path would never shrink.
func (p *pipeline) drains(now time.Time, inFlight int) bool {
	return now.Before(p.nextBy) && (p.congested(inFlight) || p.needsProbe(now))
}

// needsProbe reports whether to request an empty response once nothing is in flight. Only its duration distinguishes a
// saturated path from one that has become longer.
func (p *pipeline) needsProbe(now time.Time) bool { return p.saturated && p.roundTrip.Due(now) }

// continues reports whether a replica's new fetch position belongs to its stream.
func (p *pipeline) continues(r Replica, position replication.FetchPosition) bool {
	stream := p.streams[r]
	return stream != nil && stream.Continue(position)
}

func (p *pipeline) beginStream(r Replica, position replication.FetchPosition) {
	p.lastStream++
	p.streams[r] = fetchstream.Begin(p.lastStream, position)
}

// observe measures a response. It returns false if the session must be replaced by one with another window.
func (p *pipeline) observe(flight *fetchFlight, resp *kmsg.FetchResponse, took time.Duration, bytes int) bool {
	held, ok := fetchstream.Held(&resp.UnknownTags)
	if !ok { // Kafka, an earlier release, or no session
		p.roundTrip = fetchstream.RoundTrip{}
		return !p.on()
	}
	now := flight.sent.Add(took)
	p.roundTrip.Observe(now, took-held, bytes)
	if !flight.probe || !p.on() { // Otherwise the session would appear idle, and then send a burst.
		backlog := fetchstream.Backlog(&resp.UnknownTags)
		p.lastBytes, p.lastTook, p.nextBy = bytes, took-held, time.Time{}
		p.saturated = p.roundTrip.Saturated(p.lastTook, bytes, p.saturated && backlog)
		if backlog || p.needsProbe(now) { // A path that has become longer looks saturated without any backlog.
			p.nextBy = now.Add(p.lastTook)
		}
	}
	return p.roundTrip.Suits(p.window)
}

// measures reports whether a request measures the round trip.
func (l *fetchLoop) measures(now time.Time) bool {
	return l.pipeline.on() || !l.route.Flushed && l.pipeline.roundTrip.Wanted(now)
}

// beginSession chooses the kind of the session that a full request creates.
func (l *fetchLoop) beginSession(asked []replication.RequestedPartition[Replica]) {
	p := &l.pipeline
	p.window, p.streams = p.roundTrip.Window(), nil
	if l.relayed() {
		p.window = fetchstream.MaxWindow
	}
	if !p.on() {
		return
	}
	p.streams = make(map[Replica]*fetchstream.Receiver, len(asked))
	for _, q := range asked {
		p.beginStream(q.Key, q.Position)
	}
}

// updatePipeline follows a change of the loop's replicas.
func (l *fetchLoop) updatePipeline() {
	if l.session.Len() == 0 {
		l.pipeline.roundTrip = fetchstream.RoundTrip{} // no request would notice if the leader moved
	}
	counts := l.pipeline.on() && l.session.Len() > 0 && !l.relayed()
	switch {
	case counts && !l.pipeline.counted:
		l.owner.pipelined.Add(1)
	case !counts && l.pipeline.counted:
		l.owner.pipelined.Add(-1)
	}
	l.pipeline.counted = counts
}

// restartStream has the leader send a replica's records from its position again.
func (l *fetchLoop) restartStream(r Replica, position replication.FetchPosition) {
	l.pipeline.beginStream(r, position)
	l.session.Drop(r) // so that the next request lists it even if the position is the same
	l.session.Want(r, position)
}

// streamPosition returns the fetch position that a partition's response is for, unless it must be discarded.
func (l *fetchLoop) streamPosition(
	r Replica, part *kmsg.FetchResponseTopicPartition, rejected bool,
) (replication.FetchPosition, bool) {
	stream := l.pipeline.streams[r]
	if stream == nil {
		return replication.FetchPosition{}, false
	}
	verdict := stream.Accept(fetchstream.SpanOf(&part.UnknownTags), rejected, part.RecordBatches)
	if verdict == fetchstream.Restart {
		l.owner.Metrics.restarts.Inc()
		l.restartStream(r, stream.Position())
	}
	return stream.Position(), verdict == fetchstream.Apply
}

// responseBytes limits the next response. The pipelined loops share their part of the memory budget equally, but each
// may have as much in flight as a loop that is not pipelined.
func (l *fetchLoop) responseBytes() int {
	p := &l.pipeline
	switch {
	case l.relayed():
		return relay.MaxResponseBytes
	case !p.on():
		return replicaFetchResponseMaxBytes
	}
	loops := max(l.owner.pipelined.Load(), 1)
	share := max(l.owner.Env.Memory.PipelinedBytes/loops, replicaFetchResponseMaxBytes)
	limit := int(min(share/int64(p.window+fetchstream.Spare), replicaFetchResponseMaxBytes))
	return min(limit, fetchstream.NextBytes(p.window, p.lastBytes, p.saturated))
}
