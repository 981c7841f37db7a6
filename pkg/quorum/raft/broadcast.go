package raft

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// broadcast sends Vote, BeginQuorumEpoch or EndQuorumEpoch to every other voter. It keeps at most 1 request in flight
// for each, and repeats it until its owner marks that voter as done.
type broadcast struct {
	*localReplica
	newRequest func(voter ReplicaKey) Message
	// notBefore, if set, postpones the next request to a voter.
	notBefore func(voter ReplicaKey) ident.Instant
	requests  []voterRequest
}

// voterRequest is the state of a broadcast for one voter.
type voterRequest struct {
	voter ReplicaKey
	done  bool
	// correlation identifies the request in flight, which is sent again at timeout. It is noRequest if there is none.
	correlation uint64
	timeout     ident.Instant
	// retryAt is when to send the next request, if none is in flight.
	retryAt ident.Instant
}

func newBroadcast(local *localReplica, newRequest func(ReplicaKey) Message) broadcast {
	b := broadcast{localReplica: local, newRequest: newRequest}
	b.trackVoters()
	return b
}

// trackVoters makes the recipients match the current voter set.
func (b *broadcast) trackVoters() {
	voters := b.voters.current()
	b.requests = slices.DeleteFunc(b.requests, func(r voterRequest) bool { return !voters.Has(r.voter) })
	for _, v := range voters {
		known := slices.ContainsFunc(b.requests, func(r voterRequest) bool { return r.voter == v.Key })
		if !known && v.Key != b.cfg.Self {
			b.requests = append(b.requests, voterRequest{voter: v.Key})
		}
	}
}

// poll sends the requests that are due.
func (b *broadcast) poll() {
	for i := range b.requests {
		if r := &b.requests[i]; b.timers.now >= b.due(r) {
			r.correlation = b.out.send(r.voter.ID, nil, b.newRequest(r.voter))
			r.timeout = b.timers.now.Add(b.cfg.RequestTimeout)
		}
	}
}

func (b *broadcast) deadline() ident.Instant {
	next := ident.Never
	for i := range b.requests {
		next = min(next, b.due(&b.requests[i]))
	}
	return next
}

func (b *broadcast) due(r *voterRequest) ident.Instant {
	switch {
	case r.done:
		return ident.Never
	case r.correlation != noRequest:
		return r.timeout
	case b.notBefore != nil:
		return max(r.retryAt, b.notBefore(r.voter))
	}
	return r.retryAt
}

// complete returns the request that a response belongs to, or nil, and schedules its retry.
func (b *broadcast) complete(correlation uint64) *voterRequest {
	for i := range b.requests {
		if r := &b.requests[i]; r.correlation == correlation {
			r.correlation = noRequest
			r.retryAt = b.timers.nextRetry()
			return r
		}
	}
	return nil
}
