package simulator

import (
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// isrProducer sends numbered values, one batch at a time. The idempotent one repeats a batch until it is
// acknowledged and must never find it twice; the other gives up and does not know.
type isrProducer struct {
	s          *isrSim
	p          *isrPartition
	id         ident.NodeID
	dice       Dice
	idempotent bool
	target     ident.NodeID

	request   int // names the request that is waited for
	next      int // number of the next value
	sequence  int32
	batch     []string // under way
	acks      int16
	acked     int // batches
	stopAfter int // batches acknowledged; 0 goes on
}

func newISRProducer(s *isrSim, id ident.NodeID, to *isrPartition, idempotent bool) *isrProducer {
	p := &isrProducer{s: s, p: to, id: id, dice: NewDice(s.opts.Seed, uint64(id)), idempotent: idempotent, target: 1}
	p.send()
	return p
}

func (p *isrProducer) done() bool { return p.stopAfter > 0 && p.acked >= p.stopAfter }

func (p *isrProducer) send() {
	if p.done() {
		return
	}
	if len(p.batch) == 0 {
		p.acks = -1
		if !p.idempotent && p.stopAfter == 0 && p.dice.Chance(300) {
			p.acks = 1
		}
		for range 1 + p.dice.IntN(4) {
			p.batch = append(p.batch, fmt.Sprintf("%d-%d", p.id, p.next))
			p.next++
		}
	}
	p.request++
	request, values, acks := p.request, p.batch, p.acks
	b := batch.NewBuilder(0, 0, int64(p.s.w.Now())/1e6)
	if p.idempotent {
		b.Producer(int64(p.id), 0, p.sequence)
	}
	for _, v := range values {
		p.s.appendValue(b, p.p, v)
	}
	records := b.Build()
	node := p.s.nodes[p.target-1]
	p.s.net.Send(p.id, node.id, func() {
		node.deliver(node.life, func() {
			ev := replication.Produce{Acks: acks, Timeout: 700 * time.Millisecond}
			node.serveProduce(p.p.index, ev, append([]byte(nil), records...), func(r exec.Produced) {
				if r.Code == exec.OutOfOrderSequenceNumber && node.epochOf(p.p) < p.s.partition(p.p).LeaderEpoch {
					// A deposed leader that does not know it yet has not seen what its successor acknowledged. A real
					// client never goes back to an older leader epoch; this one guesses and comes here.
					r.Code = replication.NotLeaderOrFollower
				}
				if r.Code == replication.None && acks == -1 {
					p.p.check.acknowledged(node, r.Base, values)
				}
				p.s.net.Send(node.id, p.id, func() { p.answered(request, r) })
			})
		})
	})
	timeout := 1200 * time.Millisecond
	if p.p.unclean && p.s.plan.seesaw {
		timeout /= 4 // so that it finds each leader in time
	}
	p.s.w.After(timeout, func() {
		p.answered(request, exec.Produced{Code: replication.NetworkException})
	})
}

func (p *isrProducer) answered(request int, r exec.Produced) {
	if request != p.request {
		return
	}
	p.request++
	switch r.Code {
	case replication.None:
		p.s.counts.Acked++
		p.sequence += int32(len(p.batch))
		p.batch = nil
		p.acked++
		p.s.w.After(p.dice.Between(0, 40*time.Millisecond), p.send)
		return
	case replication.NotEnoughReplicas, replication.NotEnoughReplicasAfterAppend:
		p.s.counts.Refused++
	case replication.RequestTimedOut:
		p.s.counts.TimedOut++
	case replication.NotLeaderOrFollower, replication.NetworkException, replication.KafkaStorageError:
	default:
		p.s.fail("Client: producer %d: code %d (%s)", p.id, r.Code, r.Message)
	}
	if !p.idempotent {
		p.batch = nil
	}
	p.target = p.s.guessLeader(p.p, p.dice)
	p.s.w.After(p.dice.Between(10*time.Millisecond, 100*time.Millisecond), p.send)
}

// epochOf is the leader epoch that a node's replica knows, -1 without one.
func (n *isrNode) epochOf(p *isrPartition) ident.Epoch {
	if r := n.replicas[p.index]; r != nil {
		return r.part.Core().LeaderEpoch()
	}
	return -1
}

// guessLeader is what a client finds out: mostly right.
func (s *isrSim) guessLeader(p *isrPartition, d Dice) ident.NodeID {
	if state := s.partition(p); state != nil && state.Leader != ident.NoNode && !d.Chance(200) {
		return state.Leader
	}
	return ident.NodeID(1 + d.IntN(len(s.nodes)))
}

// isrConsumer reads from the first record on. Like any client of today it names the newest leader epoch it has heard
// of (KIP-320), so that a deposed leader that does not know it yet can't tell it that its offset is out of range. Most of
// the time it says that it is in some node's rack, and goes where it is sent (KIP-392).
type isrConsumer struct {
	s       *isrSim
	p       *isrPartition
	id      ident.NodeID
	dice    Dice
	target  ident.NodeID
	epoch   ident.Epoch
	request int
	offset  ident.Offset
	rack    string
}

// isrRack is the rack of a node: each has its own.
func isrRack(id ident.NodeID) string { return fmt.Sprintf("rack-%d", id) }

func newISRConsumer(s *isrSim, id ident.NodeID, of *isrPartition) *isrConsumer {
	c := &isrConsumer{s: s, p: of, id: id, dice: NewDice(s.opts.Seed, uint64(id)), target: 1}
	c.fetch()
	return c
}

func (c *isrConsumer) fetch() {
	c.request++
	c.epoch = max(c.epoch, c.s.partition(c.p).LeaderEpoch)
	if c.dice.Chance(30) {
		c.rack = isrRack(ident.NodeID(c.dice.IntN(len(c.s.nodes) + 1))) // there is no node 0
	}
	request, offset := c.request, c.offset
	node := c.s.nodes[c.target-1]
	f := exec.Fetch{MaxBytes: 2048, MinOne: true, Fetch: replication.Fetch{
		Replica: ident.NoNode, BrokerEpoch: -1, LeaderEpoch: c.epoch, Offset: offset, LastFetchedEpoch: ident.UnknownEpoch, Rack: c.rack,
		ReadCommitted: c.s.txns != nil,
	}}
	c.s.net.Send(c.id, node.id, func() {
		node.deliver(node.life, func() {
			node.serveFetch(c.p.index, f, func(r exec.FetchResult, records []byte) {
				if r.Code == replication.None {
					c.p.check.read(node, offset, records)
					if c.s.txns != nil {
						c.s.txns.read(c.p, node, offset, records, r.Aborted)
					}
				}
				c.s.net.Send(node.id, c.id, func() { c.sentAway(request, r.ReadResult); c.answered(request, r.Code, records) })
			})
		})
	})
	c.s.w.After(time.Second, func() { c.answered(request, replication.NetworkException, nil) })
}

// sentAway follows an answer that names another replica.
func (c *isrConsumer) sentAway(request int, a replication.ReadResult) {
	if request != c.request || a.Code != replication.None || !a.Redirect {
		return
	}
	if a.Preferred == c.target {
		c.s.fail("Client: consumer %d at %d is sent to node %d, where it is", c.id, c.offset, a.Preferred)
	}
	c.target = a.Preferred
	c.s.counts.SentAway++
}

func (c *isrConsumer) answered(request int, code replication.Code, records []byte) {
	if request != c.request {
		return
	}
	c.request++
	switch code {
	case replication.None:
		for rest := records; len(rest) > 0; {
			one, next, h, err := batch.Next(rest)
			if err == nil && batch.VerifyCRC(one, h) != nil {
				break // as a client does, it asks again; until a scrub has found it nobody knows better
			}
			if err != nil {
				c.s.fail("Client: consumer %d at %d: %v", c.id, c.offset, err)
				return
			}
			c.s.counts.Read += int(h.NextOffset() - c.offset)
			c.offset, rest = h.NextOffset(), next
		}
		c.s.w.After(c.dice.Between(0, 50*time.Millisecond), c.fetch)
	case replication.NotLeaderOrFollower, replication.NetworkException, replication.KafkaStorageError,
		replication.FencedLeaderEpoch, replication.UnknownLeaderEpoch:
		c.target = c.s.guessLeader(c.p, c.dice)
		c.s.w.After(c.dice.Between(10*time.Millisecond, 100*time.Millisecond), c.fetch)
	case replication.OffsetOutOfRange:
		if c.offset >= c.p.check.logStart && c.p.check.floor < 0 {
			c.s.fail("Client: consumer %d at %d, which was committed: out of range", c.id, c.offset)
		}
		c.offset = c.p.check.logStart // as auto.offset.reset=earliest would find it
		if c.p.unclean {
			c.offset = c.p.check.highestStart() // the log may have lost the offsets up to logStart
		}
		c.s.w.After(time.Millisecond, c.fetch)
	default:
		c.s.fail("Client: consumer %d at %d, which was committed: code %d", c.id, c.offset, code)
	}
}
