package simulator

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Pipelined followers use the node's fetchstream rules, but no connection orders their messages: requests and responses
// are lost, duplicated and reordered like all others.

const (
	isrWindow = 4
	// isrStreamBytes is small, so that a follower that lags has several responses in flight.
	isrStreamBytes = 512
)

// pipelines reports whether a replica is a pipelined follower. The nodes take turns, so most ISRs are mixed.
func (r *isrReplica) pipelines() bool {
	turn := (int(r.n.id) + r.n.life + int(r.n.s.opts.Seed%3)) % 3
	return r.n.s.plan.traits[traitPipeline] && turn != 0 && !r.part.Core().FlushAlways()
}

// followStream acknowledges a new fetch position, in a new stream unless it continues the current one.
func (r *isrReplica) followStream(position replication.FetchPosition) {
	if r.stream != nil {
		before := r.stream.Position()
		if r.stream.Continue(position) {
			if before.HighWatermark = position.HighWatermark; before != position {
				r.requestStream(1)
			}
			return
		}
	}
	r.n.s.lastStream++
	r.stream = fetchstream.Begin(r.n.s.lastStream, position)
	r.requestStream(isrWindow)
}

// requestStream sends the fetch position, and lets the leader send more responses. A stream that then falls silent is
// replaced, like a connection.
func (r *isrReplica) requestStream(responses int) {
	n, id, life := r.n, r.stream.ID(), r.n.life
	position := r.stream.Position()
	leader, fetch := r.fetchOf(position)
	fetch.MaxBytes, fetch.Relayed = isrStreamBytes, r.relays()
	respond := func(span fetchstream.Span, resp exec.FetchResponse, object *isrObject) {
		n.s.net.Send(leader.id, n.id, func() {
			r.deliver(life, func() {
				if fetch.Relayed || object != nil {
					r.download(span, resp, object)
				} else {
					r.receive(span, resp)
				}
			})
		})
	}
	n.s.net.Send(n.id, leader.id, func() {
		leader.deliver(leader.life, func() { leader.serveStream(r.p.index, id, fetch, responses, respond) })
	})
	r.streamRequests++
	no := r.streamRequests
	r.after(isrFetchTimeout, func() {
		if r.streamRequests == no {
			r.stream = nil
			r.settle()
		}
	})
}

// receive handles a response of any stream.
func (r *isrReplica) receive(span fetchstream.Span, resp exec.FetchResponse) {
	stream, requests := r.stream, r.streamRequests
	if stream == nil {
		return
	}
	resp.Records = slices.Clone(resp.Records) // used in place, and the message may be duplicated
	rejected := resp.Code != replication.None || resp.Diverging != replication.NoEpochEnd
	switch stream.Accept(span, rejected, resp.Records) {
	case fetchstream.Ignore:
		if span.Stream != stream.ID() {
			return
		}
	case fetchstream.Restart:
		r.n.s.counts.StreamRestarts++
		r.stream = nil
	case fetchstream.Apply:
		resp.Asked = stream.Position()
		r.handleResponse(resp)
	}
	r.settle()
	if r.stream == stream && r.streamRequests == requests {
		r.requestStream(1)
	}
}

// isrSender is a leader's side of a pipelined follower's session.
type isrSender struct {
	fetchstream.Sender
	id        fetchstream.ID
	fetch     exec.Fetch // the latest
	responses int        // that may be sent
	respond   isrResponder
	// uploadedAt is when the latest relayed response leaves.
	uploadedAt ident.Instant
}

// isrResponder sends a response, whose records are in object unless that is nil.
type isrResponder func(span fetchstream.Span, resp exec.FetchResponse, object *isrObject)

// serveStream handles a pipelined request. Its fetch offset counts immediately, whichever request carries records next.
func (n *isrNode) serveStream(index int, id fetchstream.ID, f exec.Fetch, responses int, respond isrResponder) {
	key := isrSenderKey{readerOf(f), index}
	s := n.senders[key]
	if s == nil {
		s = &isrSender{}
		n.senders[key] = s
	}
	if id != s.id {
		s.id, s.responses = id, 0
	}
	s.Requested(id)
	s.fetch, s.respond = f, respond
	s.responses = min(s.responses+responses, isrWindow)
	n.sendNext(index, s, false)
}

type isrSenderKey struct {
	reader    isrReader
	partition int
}

// sendNext sends the next response as soon as there is one, and then the following ones.
func (n *isrNode) sendNext(index int, s *isrSender, again bool) {
	f := s.fetch
	f.Sent, f.Again = s.Sent(), again
	n.serveFetch(index, f, func(res exec.FetchResult, records []byte) {
		span, _ := s.Respond(max(res.From, f.Offset), res.Through)
		if span.From > f.Offset && len(records) > 0 {
			n.s.counts.SentAhead++
		}
		s.responses--
		var pause time.Duration
		if f.Relayed {
			pause = isrRound
			n.upload(s, span, responseOf(res, records))
		} else {
			s.respond(span, responseOf(res, records), nil)
		}
		n.after(pause, func() {
			if s.responses > 0 {
				n.sendNext(index, s, true)
			}
		})
	})
}
