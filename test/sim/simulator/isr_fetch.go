package simulator

import (
	"slices"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// nextFetch sends the follower's next question, if it has one and none is under way.
func (r *isrReplica) nextFetch() {
	position, ok := r.part.NextFetch()
	if ok && r.pipelines() {
		r.followStream(position)
		return
	}
	r.stream = nil
	if !ok || r.fetching {
		return
	}
	n, index := r.n, r.p.index
	r.fetching = true
	r.fetchNo++
	no, life := r.fetchNo, n.life
	// A late response is used no less than one in time: the core has to tell whether it still fits.
	answered := func(resp exec.FetchResponse) {
		r.deliver(life, func() {
			resp.Asked = position
			if r.fetchNo == no {
				r.fetching = false
			}
			r.handleResponse(resp)
			r.settle()
		})
	}
	leader, fetch := r.fetchOf(position)
	n.s.net.Send(n.id, leader.id, func() {
		leader.deliver(leader.life, func() {
			leader.serveFetch(index, fetch, func(res exec.FetchResult, records []byte) {
				// Records are used in place: each copy of a doubled message has its own.
				n.s.net.Send(leader.id, n.id, func() { answered(responseOf(res, slices.Clone(records))) })
			})
		})
	})
	r.after(isrFetchTimeout, func() {
		if r.fetchNo == no && r.fetching {
			answered(exec.FetchResponse{
				Code: replication.NetworkException, HighWatermark: -1, LeaderLogStart: -1, Diverging: replication.NoEpochEnd,
			})
		}
	})
}

// fetchOf returns a follower's leader and request, and keeps a copy of the request for a later life's ghosts.
func (r *isrReplica) fetchOf(position replication.FetchPosition) (*isrNode, exec.Fetch) {
	n := r.n
	leader := n.s.nodes[position.Leader-1]
	fetch := exec.Fetch{MaxBytes: 1 << 16, MinOne: true, Fetch: replication.Fetch{
		Replica: n.id, BrokerEpoch: n.brokerEpoch, LeaderEpoch: position.LeaderEpoch, Offset: position.Offset,
		LastFetchedEpoch: position.LastFetchedEpoch, LogStart: position.LogStart, LogStartPending: position.LogStartPending,
		CompactionBasis: position.CompactionBasis,
	}}
	n.lastFetch = func() {
		leader.deliver(leader.life, func() { leader.serveFetch(r.p.index, fetch, func(exec.FetchResult, []byte) {}) })
	}
	return leader, fetch
}

func responseOf(res exec.FetchResult, records []byte) exec.FetchResponse {
	return exec.FetchResponse{
		Code: res.Code, HighWatermark: res.HighWatermark, LeaderLogStart: res.LogStart,
		Diverging: res.Diverging, LeaderLog: res.LeaderLog, Records: records,
	}
}

func (r *isrReplica) handleResponse(resp exec.FetchResponse) {
	end := r.end()
	r.part.HandleFetchResponse(r.n.now(), resp)
	r.p.check.followed(r, end, resp.LeaderLog)
}

// serveFetch answers a fetch at once when there is something to say, else it parks it.
func (n *isrNode) serveFetch(index int, f exec.Fetch, reply func(exec.FetchResult, []byte)) {
	r := n.replicas[index]
	if r == nil || r.leaving != nil {
		reply(exec.FetchResult{ReadResult: replication.ReadResult{
			Code: replication.NotLeaderOrFollower, HighWatermark: -1, LogStart: -1, Diverging: replication.NoEpochEnd,
		}}, nil)
		return
	}
	if p := r.standing(f); p != nil {
		n.s.counts.Standing++
		p.asked = n.now()
		r.await(p, reply)
		return
	}
	r.token++
	f.Token = r.token
	if res := r.read(f); res.empty() && !res.RaisesLogStart(f.Fetch) && !res.Superseded {
		r.park(f, res.Below, reply)
	} else {
		reply(res.FetchResult, res.records)
	}
	r.settle()
}

// answer evaluates a fetch that was woken and answers it in any case.
func (r *isrReplica) answer(f exec.Fetch, reply func(exec.FetchResult, []byte)) {
	res := r.read(f)
	r.p.check.stepped(r) // with any event a timer may move the high watermark, below which the next one that is woken reads
	reply(res.FetchResult, res.records)
}

type isrRead struct {
	exec.FetchResult
	records []byte
}

func (r *isrRead) empty() bool {
	return r.Code == replication.None && r.Diverging == replication.NoEpochEnd && len(r.records) == 0 && !r.Redirect
}

func (r *isrReplica) read(f exec.Fetch) isrRead {
	res := isrRead{FetchResult: r.part.Fetch(r.n.now(), f)}
	var err error
	res.records, err = res.Records.AppendTo(nil)
	res.Records.Release()
	switch {
	case r.rotten(err):
		r.part.Scrubber().Suspect(err)
		return isrRead{FetchResult: exec.FetchResult{LeaderLog: res.LeaderLog, LastStable: ident.UnknownOffset, ReadResult: replication.ReadResult{
			Token: f.Token, Code: replication.KafkaStorageError, From: f.Offset, Below: f.Offset,
			HighWatermark: ident.UnknownOffset, LogStart: ident.UnknownOffset, Diverging: replication.NoEpochEnd,
		}}}
	case err != nil:
		r.n.s.fail("Disk: node %d: read at %d: %v", r.n.id, f.Offset, err)
	}
	return res
}

// serveProduce appends and answers when the core says so.
func (n *isrNode) serveProduce(index int, ev replication.Produce, records []byte, reply func(exec.Produced)) {
	r := n.replicas[index]
	if r == nil || r.leaving != nil {
		reply(exec.Produced{Code: replication.NotLeaderOrFollower, Base: ident.UnknownOffset})
		return
	}
	r.part.Produce(n.now(), r.expect(ev, reply), records)
	r.settle()
}

// expect gives an append a token, under which its result goes to reply.
func (r *isrReplica) expect(ev replication.Produce, reply func(exec.Produced)) replication.Produce {
	r.token++
	ev.Token = r.token
	r.produces[ev.Token] = reply
	return ev
}
