package simulator

import (
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// isrParked is a fetch that waits at a leader. A follower's stays there when its time is over and it is answered, as a
// partition of a fetch session does: asked again in the same way, it is no event for the core.
type isrParked struct {
	fetch exec.Fetch
	asked ident.Instant
	reply func(exec.FetchResult, []byte) // nil while nobody waits
	waits int                            // counts those who waited
}

// isrReader is a follower's session with a leader.
type isrReader struct {
	replica     ident.NodeID
	brokerEpoch int64
}

// LastRequest is replication.Reader's.
func (p *isrParked) LastRequest() ident.Instant { return p.asked }

func readerOf(f exec.Fetch) isrReader { return isrReader{f.Replica, f.BrokerEpoch} }

// standing is the parked fetch that a fetch repeats. Where the follower has another question, it is taken away.
func (r *isrReplica) standing(f exec.Fetch) *isrParked {
	p := r.sessions[readerOf(f)]
	if p == nil {
		return nil
	}
	repeated := p.fetch.Fetch
	repeated.Token, repeated.Again = f.Token, f.Again
	if repeated == f.Fetch {
		return p
	}
	delete(r.sessions, readerOf(f))
	delete(r.parked, p.fetch.Token)
	r.part.Unpark(r.n.now(), p.fetch.Token)
	return nil
}

func (r *isrReplica) park(f exec.Fetch, seen ident.Offset, reply func(exec.FetchResult, []byte)) {
	p := &isrParked{fetch: f, asked: r.n.now()}
	r.parked[f.Token] = p
	if f.Replica >= 0 {
		r.sessions[readerOf(f)] = p
		f.Reader = p
	}
	r.await(p, reply)
	r.part.Park(r.n.now(), f, seen)
}

// await has somebody wait at a parked fetch for a while. Who waited before gets no answer: his request was overtaken.
func (r *isrReplica) await(p *isrParked, reply func(exec.FetchResult, []byte)) {
	p.reply = reply
	p.waits++
	no := p.waits
	r.after(isrFetchWait, func() {
		if r.parked[p.fetch.Token] != p || p.waits != no {
			return
		}
		if p.fetch.Replica < 0 {
			delete(r.parked, p.fetch.Token)
			r.part.Unpark(r.n.now(), p.fetch.Token)
		}
		r.answerParked(p)
		r.settle()
	})
}

// woken is told by the core that a parked fetch is over.
func (r *isrReplica) woken(token replication.Token) {
	p := r.parked[token]
	delete(r.parked, token)
	if r.sessions[readerOf(p.fetch)] == p {
		delete(r.sessions, readerOf(p.fetch))
	}
	r.answerParked(p)
}

func (r *isrReplica) answerParked(p *isrParked) {
	if reply := p.reply; reply != nil {
		p.reply = nil
		f := p.fetch
		f.Again = true
		r.answer(f, reply)
	}
}
