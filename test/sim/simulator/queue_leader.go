package simulator

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/share"
)

// queueLeader does what a partition of internal/node/queues does, without goroutines, and with the same method
// names. Its fetches do not wait, and its sessions have no epochs, so they also accept duplicates.
type queueLeader struct {
	s     *queueSim
	n     *isrNode
	life  int
	epoch ident.Epoch
	// core is nil until the state is loaded. era is where the ledger has that state.
	core *share.Partition
	era  *queueEra

	closed, storing, sending bool
	deadline                 ident.Instant
	attached                 map[share.Holder]int // with queueConsumer.joins
	receipts                 []queueReceipt
}

// queueReceipt is an acknowledgement that waits for its write.
type queueReceipt struct {
	sequence share.Sequence
	acks     []share.Ack
	reply    group.Reply[struct{}]
}

// find returns a node's open partition, or nil.
func (s *queueSim) find(n *isrNode) *queueLeader {
	if p := s.leaders[n.id]; p != nil && p.life == n.life && !p.closed {
		return p
	}
	return nil
}

func (s *queueSim) led(n *isrNode) bool {
	return n.replica(s.source) != nil && n.leaderOf(s.source) == n.id
}

func (s *queueSim) serveShareFetch(n *isrNode, d share.Demand, joins int) (*[]queueRecord, *kerr.Error) {
	p := s.find(n)
	if p != nil && p.bounds() == nil || !s.led(n) {
		return nil, kerr.NotLeaderForPartition
	}
	if p == nil {
		p = &queueLeader{
			s: s, n: n, life: n.life, epoch: n.epochOf(s.source), deadline: ident.Never,
			attached: map[share.Holder]int{},
		}
		s.leaders[n.id] = p
	}
	defer p.follow()
	if p.attached[d.Holder] != joins && p.core != nil {
		p.core.Pause()
	}
	p.attached[d.Holder] = joins
	return new(p.take(d)), nil
}

func (s *queueSim) serveShareAcknowledge(n *isrNode, h share.Holder, acks []share.Ack, reply group.Reply[struct{}]) {
	p := s.find(n)
	if !s.led(n) || p == nil || p.core == nil {
		reply(nil, kerr.NotLeaderForPartition)
		return
	}
	start := p.core.Start()
	p.era.expire(p.epoch, n.now())
	if sequence, err := p.core.Acknowledge(n.now(), h, acks, true); err != nil {
		s.tally.LocksLost++
		reply(nil, kerr.InvalidRecordState)
	} else {
		p.era.acknowledged(p.epoch, n.now(), h, acks, start)
		p.receipts = append(p.receipts, queueReceipt{sequence, acks, reply})
	}
	p.follow()
}

func (s *queueSim) endSession(n *isrNode, consumer ident.NodeID) {
	if p, h := s.find(n), share.Holder(consumer); p != nil && p.core != nil {
		delete(p.attached, h)
		p.core.ReleaseAll(h)
		p.era.sessionEnded(p.epoch, h, true)
		p.follow()
	}
}

// dropSessions has a broker close the connections of the running consumers.
func (s *queueSim) dropSessions(n *isrNode) {
	p := s.find(n)
	if p == nil || p.core == nil {
		return
	}
	for _, c := range s.members {
		h := share.Holder(c.id)
		delete(p.attached, h)
		p.core.ReturnAll(h)
		p.era.sessionEnded(p.epoch, h, false)
	}
	p.follow()
}

// bounds returns the replica. If the leader epoch has ended, it closes the partition and returns nil.
func (p *queueLeader) bounds() *isrReplica {
	if r := p.n.replica(p.s.source); r != nil {
		if _, code := r.part.EpochEnd(p.epoch, ident.UnknownEpoch); code == replication.None {
			return r
		}
	}
	p.closed = true
	return nil
}

// after calls f later, unless the process has ended or the partition is closed by then.
func (p *queueLeader) after(d time.Duration, f func()) {
	p.s.w.After(d, func() {
		p.n.deliver(p.life, func() {
			if !p.closed {
				f()
			}
		})
	})
}

func (p *queueLeader) retry(f func()) { p.after(p.n.dice.Between(0, 100*time.Millisecond), f) }

// follow starts the work that the core needs, and confirms the acknowledgements that are stored.
func (p *queueLeader) follow() {
	if p.core == nil {
		if !p.storing {
			p.storing = true
			p.after(0, p.load)
		}
		return
	}
	if !p.storing && p.core.HasWrites() {
		p.storing = true
		p.after(0, p.write)
	}
	if !p.sending && p.core.HasLetters() {
		p.sending = true
		p.after(0, p.sendLetters)
	}
	if next := p.core.NextDeadline(); next < p.deadline {
		p.deadline = next
		p.after(max(next.Sub(p.n.now()), time.Millisecond), func() {
			p.deadline = ident.Never
			p.era.expire(p.epoch, p.n.now())
			p.core.Tick(p.n.now())
			p.follow()
		})
	}
	p.receipts = slices.DeleteFunc(p.receipts, func(r queueReceipt) bool {
		if !p.core.IsStored(r.sequence) {
			return false
		}
		p.era.confirmed(r.acks)
		r.reply(&struct{}{}, nil)
		return true
	})
}

func (p *queueLeader) take(d share.Demand) (records []queueRecord) {
	r := p.bounds()
	if r == nil || p.core == nil {
		return nil
	}
	d.Window = p.core.Config.Window
	a := p.core.Acquire(p.n.now(), d, r.part.StartOffset())
	if a.Done {
		return nil
	}
	read := r.read(exec.Fetch{MaxBytes: 100 + p.n.dice.IntN(2000), MinOne: true, Fetch: replication.Fetch{
		Replica: ident.NoNode, BrokerEpoch: -1, LeaderEpoch: p.epoch, Offset: a.Next,
		LastFetchedEpoch: ident.UnknownEpoch,
	}})
	defer r.settle()
	classifier, values := share.NewClassifier(nil), map[ident.Offset]string{}
	for rest := read.records; len(rest) > 0 && !a.Done; {
		one, next, h, err := batch.Next(rest)
		if err != nil {
			p.s.fail("Disk: node %d: batch: %v", p.n.id, err)
			return nil
		}
		if rest = next; a.Offer(classifier.Classify(h)) {
			for record, err := range batch.Records(one) {
				if err != nil {
					p.s.fail("Disk: node %d: record: %v", p.n.id, err)
					return nil
				}
				values[record.Offset] = p.s.valueOf(p.s.source, h, record)
			}
		}
	}
	for _, locked := range a.Locked {
		for offset := locked.First; offset <= locked.Last; offset++ {
			p.era.delivered(p.epoch, p.n.now(), d.Holder, offset, int(locked.Deliveries))
			records = append(records, queueRecord{offset, values[offset]})
		}
	}
	return records
}

func (p *queueLeader) load() {
	type response = kmsg.ReadShareGroupStateResponse
	s := p.s
	req := &kmsg.ReadShareGroupStateRequest{GroupID: queueGroup, Topics: []kmsg.ReadShareGroupStateRequestTopic{{
		TopicID: s.source.id.Topic, Partitions: []kmsg.ReadShareGroupStateRequestTopicPartition{{}},
	}}}
	callCoordinator(s, p.n.id, p.n.leaderOf(s.offsets), func(g *group.Shard, now group.Time, r group.Reply[response]) {
		g.ReadShareStates(now, req, r)
	}, func(resp *response, code *kerr.Error) {
		if code != nil {
			p.retry(p.load)
		} else {
			p.after(0, func() { p.start(resp.Topics[0].Partitions[0]) })
		}
	})
}

func (p *queueLeader) start(result share.ReadResult) {
	s, r := p.s, p.bounds()
	if p.closed = r == nil || result.ErrorCode != 0; p.closed {
		return
	}
	state, err := share.Read(result)
	if p.era = s.ledger.eras[state.Version]; err != nil || p.era == nil {
		s.fail("AckStays: node %d loaded a state that is not committed: %+v, %v", p.n.id, state, err)
		return
	}
	if state, located := p.locate(r, state); located {
		s.tally.Loads++
		s.w.Trace("node %d loads version %d in epoch %d, from offset %d", p.n.id, state.Version, p.epoch, state.Start)
		p.core, p.storing = share.NewPartition(state, p.epoch, s.config), false
		p.follow()
	} else {
		p.retry(p.load)
	}
}

func (p *queueLeader) locate(r *isrReplica, state share.State) (_ share.State, located bool) {
	code, end := replication.None, r.end()
	switch {
	case state.Start != ident.UnknownOffset:
		if written, _ := r.part.EpochEnd(p.epoch, state.LeaderEpoch); written.End >= 0 {
			end = min(end, written.End)
		}
		state = state.TruncatedTo(end)
	case p.s.config.Reset == share.Earliest:
		state.Start = r.part.StartOffset()
	default:
		state.Start, code = r.part.Core().LatestOffset()
	}
	return state, code == replication.None
}

func (p *queueLeader) write() {
	type response = kmsg.WriteShareGroupStateResponse
	s := p.s
	req := &kmsg.WriteShareGroupStateRequest{GroupID: queueGroup, Topics: []kmsg.WriteShareGroupStateRequestTopic{{
		TopicID: s.source.id.Topic, Partitions: []share.WriteEntry{p.core.NextWrite().WriteEntry(0)},
	}}}
	callCoordinator(s, p.n.id, p.n.leaderOf(s.offsets), func(g *group.Shard, now group.Time, r group.Reply[response]) {
		g.WriteShareStates(now, req, r)
	}, func(resp *response, code *kerr.Error) {
		if code == nil {
			code = kerr.TypedErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		}
		p.after(0, func() {
			switch code {
			case nil:
				p.core.Stored()
				p.storing = false
				p.follow()
			case kerr.FencedStateEpoch:
				s.tally.FencedWrites++
				s.w.Trace("node %d is fenced in epoch %d", p.n.id, p.epoch)
				p.closed = p.core.IsStored(1)
				p.retry(func() { p.closed = true })
			default:
				s.tally.RepeatedWrites++
				p.core.Pause()
				p.retry(p.write)
			}
		})
	})
}

func (p *queueLeader) sendLetters() {
	if p.sending = p.bounds() != nil && p.core.HasLetters(); !p.sending {
		return
	}
	s, letters := p.s, p.core.Letters(4)
	b := batch.NewBuilder(0, 0, int64(s.w.Now())/1e6)
	for _, l := range letters {
		s.appendValue(b, s.dlq, p.era.letter(l.Offset))
	}
	records := b.Build()
	queueCall(s, p.n.id, p.n.leaderOf(s.dlq), func(n *isrNode, reply group.Reply[exec.Produced]) {
		if s.w.Now() < s.rejectsUntil {
			reply(nil, kerr.NotEnoughReplicas)
			return
		}
		n.serveProduce(s.dlq.index, txnAppend, slices.Clone(records), func(r exec.Produced) { reply(&r, nil) })
	}, func(r *exec.Produced, code *kerr.Error) {
		if code != nil || r.Code != replication.None {
			s.tally.FailedLetters++
			p.retry(p.sendLetters)
			return
		}
		p.after(0, func() {
			p.core.Archive(letters)
			p.sending = false
			p.follow()
		})
	})
}
