package simulator

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

// QueueOptions select a schedule of a share group. Seed and Skip determine all of it.
type QueueOptions struct {
	Seed uint64
	// Skip leaves parts of the schedule out.
	Skip    Skip
	Verbose bool // keep the text of the trace
}

// QueueReport is the outcome of a schedule of a share group.
type QueueReport struct {
	Report
	Counts QueueCounts
}

// QueueCounts shows what the schedules exercised.
type QueueCounts struct {
	Deliveries, LastAttempts, DeposedDeliveries, Renewals int // of records
	Returned                                              int // deliveries that a broker ended
	Accepted, DeadLettered, Archived, Deleted             int // why records were finished
	Poisonings, LocksLost, FailedLetters                  int // consumers; acknowledgements; batches
	Loads, RepeatedWrites, FencedWrites, Resets           int // of the stored state
	CoordinatorLoads, Elections                           int
}

const (
	queueGroup = "workers"
	// queueMaxDelay limits the delay of a straggler: a message that arrives long after its sender has continued.
	queueMaxDelay = 2 * time.Second
	queueStream   = 4_000_000
)

var queueTopics = []isrTopic{{name: "offsets", partitions: 1}, {name: "a", partitions: 1}, {name: "dlq", partitions: 1}}

// queueSim adds a share group that consumes one partition to a simulated cluster.
type queueSim struct {
	*isrSim
	dice                 Dice
	tally                QueueCounts
	config               share.Config
	offsets, source, dlq *isrPartition
	ledger               queueLedger

	leaders map[ident.NodeID]*queueLeader
	members []*queueConsumer // the running ones
	started int              // consumers
	// No consumer starts before stoppedUntil, and the dead-letter topic rejects writes before rejectsUntil.
	stoppedUntil, rejectsUntil ident.Instant
}

// RunQueues plays one schedule of a share group. The production cores of the share-partition and of the coordinator run
// under the faults and invariants of an ISR schedule. queueLedger lists the additional invariants.
func RunQueues(o QueueOptions) QueueReport {
	s := newQueueSim(o)
	s.play()
	s.tally.CoordinatorLoads, s.tally.Elections = s.shardCounts.loads, s.counts.Elections
	return QueueReport{s.plan.report(s.w, s.violation(), isrTraitNames), s.tally}
}

func newQueueSim(o QueueOptions) *queueSim {
	// Unclean elections lose states by design. The coordinator's load is not modelled on corrupt logs.
	skip := o.Skip.with([]string{traitUnclean, traitRot})
	cluster := newCluster(ISROptions{Seed: o.Seed, Skip: skip, Verbose: o.Verbose}, queueTopics)
	d, parts := NewDice(o.Seed, queueStream), cluster.parts
	s := &queueSim{
		isrSim: cluster, dice: d, offsets: parts[0], source: parts[1], dlq: parts[2],
		leaders: map[ident.NodeID]*queueLeader{},
	}
	s.config = share.Config{
		SessionTimeout: groupSession, HeartbeatInterval: groupHeartbeat, MaxMembers: 200, Renew: true,
		LockDuration: d.Between(200*time.Millisecond, time.Second), DeliveryLimit: 2 + d.IntN(5),
		Window: 8 << d.IntN(5), Reset: []share.Reset{share.Earliest, share.Latest}[d.IntN(2)],
	}
	if d.Chance(750) {
		s.config.DeadLetterTopic = s.dlq.topic
	}
	s.ledger = newQueueLedger(s)
	s.offsets.newMachine, s.offsets.committed = s.newMachine, s.ledger.committed

	// A delivery needs 2 partitions, so faults are rarer than in an ISR schedule.
	p := s.plan
	p.faultTime = d.Between(7*time.Second, 10*time.Second)
	p.faults = drawEvents(o.Seed, 'f', d, time.Second, p.faultTime, 0, d.Between(time.Second, 4*time.Second))
	p.proposals = drawEvents(o.Seed, 'p', d, 0, p.faultTime, 0, d.Between(500*time.Millisecond, 1500*time.Millisecond))
	return s
}

func (s *queueSim) newMachine(c *shard) shardMachine {
	m := newGroupMachine(c, func(e group.Event) {
		if s.w.Trace("node %d: %s", c.n.id, e.Message); e.Kind == group.RecordSkipped {
			s.fail("Coordinator: node %d: %s", c.n.id, e.Message)
		}
	})
	m.ConfigureShareGroups(func(string) share.Config { return s.config }, func() *metadata.Image { return c.n.image })
	return m
}

func (s *queueSim) play() {
	if !s.boot() {
		return
	}
	s.producers = append(s.producers, newISRProducer(s.isrSim, isrProducers, s.source, false))
	for range 2 + s.dice.IntN(3) {
		s.startConsumer()
	}
	if !s.playFaults(s.act) {
		return
	}
	s.heal()
	s.w.Run(max(s.stoppedUntil, s.w.Now()).Add(queueMaxDelay)) // for the last reset
	if s.await("Progress", s.ledger.unfinished) {
		for _, n := range s.nodes {
			n.closeShards()
		}
	}
}

// queueActions is what happens to the group and its partitions, by weight.
var queueActions = []choice[func(s *queueSim, d Dice)]{
	{10, "", func(s *queueSim, d Dice) {
		if len(s.members) > 0 {
			s.members[d.IntN(len(s.members))].exit("it crashed")
		}
	}},
	{12, "", func(s *queueSim, d Dice) { s.moveLeader(d, s.parts[d.IntN(2)]) }},
	{10, "", func(s *queueSim, _ Dice) {
		if n := s.leaderOf(s.source); n != nil {
			s.dropSessions(n)
		}
	}},
	{5, "", func(s *queueSim, d Dice) { s.depose(d, s.parts[d.IntN(2)]) }},
	{5, "", func(s *queueSim, d Dice) { s.rejectsUntil = s.w.Now().Add(d.Between(0, 3*time.Second)) }},
	{3, "", func(s *queueSim, d Dice) { s.fillMemory(d, s.offsets, time.Second) }},
	{4, "", func(s *queueSim, d Dice) { s.reset(d, s.w.Now()) }},
	{4, "", func(s *queueSim, d Dice) {
		s.stoppedUntil = s.w.Now().Add(d.Between(groupHeartbeat, groupSession))
		for _, c := range slices.Clone(s.members) {
			c.leave()
		}
		s.reset(d, s.stoppedUntil)
	}},
}

// act plays a planned proposal: a request to the controller, or one of queueActions.
func (s *queueSim) act(e plannedEvent) {
	if e.dice.Chance(200) {
		s.request(e)
	} else {
		choose(e.dice, queueActions, nil)(s, e.dice)
	}
}

// depose isolates a partition's leader from the controller and the metadata. It still reaches clients and brokers.
func (s *queueSim) depose(d Dice, p *isrPartition) {
	if n := s.leaderOf(p); n != nil && s.mayFail() {
		s.isolateIn(d.Between(isrSession, 3*isrSession), n, s.control, s.q.net)
	}
}

// reset has an administrator set the start offset, and try again until a deadline.
func (s *queueSim) reset(d Dice, deadline ident.Instant) {
	end := int64(len(s.source.check.truth))
	start := []int64{-1, end, max(end-d.Int64N(200), 0)}[d.IntN(3)]
	req := &kmsg.AlterShareGroupOffsetsRequest{GroupID: queueGroup, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic: s.source.topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: start}},
	}}}
	type response = kmsg.AlterShareGroupOffsetsResponse
	s.ledger.requested[ident.Offset(start)] = true
	callCoordinator(s, isrAdmin, s.guessLeader(s.offsets, d),
		func(g *group.Shard, now group.Time, reply group.Reply[response]) {
			g.AlterShareOffsets(now, group.Client{}, req, reply)
		}, func(resp *response, code *kerr.Error) {
			if (code != nil || resp.ErrorCode != 0) && s.w.Now() < deadline {
				s.w.After(groupHeartbeat, func() { s.reset(d, deadline) })
			}
		})
}

// queueCall sends a request. serve runs for each copy that arrives, and done once, with a response or a timeout.
func queueCall[T any](s *queueSim, from, to ident.NodeID, serve func(*isrNode, group.Reply[T]), done group.Reply[T]) {
	if to == ident.NoNode {
		s.w.After(0, func() { done(nil, kerr.LeaderNotAvailable) })
		return
	}
	send := func(from, to ident.NodeID, deliver func()) {
		if s.faults && s.dice.Chance(20) {
			s.w.After(s.dice.Between(0, queueMaxDelay), func() { s.net.Send(from, to, deliver) })
			if s.dice.Chance(300) {
				return
			}
		}
		s.net.Send(from, to, deliver)
	}
	n, finished := s.nodes[to-1], false
	finish := func(resp *T, code *kerr.Error) {
		if !finished {
			finished = true
			done(resp, code)
		}
	}
	send(from, to, func() {
		n.deliver(n.life, func() {
			serve(n, func(resp *T, code *kerr.Error) {
				if n.up {
					send(to, from, func() { finish(resp, code) })
				}
			})
		})
	})
	s.w.After(250*time.Millisecond, func() { finish(nil, kerr.RequestTimedOut) })
}

func callCoordinator[T any](
	s *queueSim, from, to ident.NodeID, serve func(*group.Shard, group.Time, group.Reply[T]), done group.Reply[T],
) {
	queueCall(s, from, to, func(n *isrNode, reply group.Reply[T]) {
		if c := n.shard(s.offsets); c.unavailable() != nil {
			reply(nil, c.unavailable())
		} else {
			c.do(func(now group.Time) { serve(c.groups(), now, replyOnce(c, "a request", reply)) })
		}
	}, done)
}
