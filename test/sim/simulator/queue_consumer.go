package simulator

import (
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// queueConsumer is one process of the application. Its id is its address, its member id and its share.Holder.
type queueConsumer struct {
	s          *queueSim
	id, broker ident.NodeID
	dice       Dice
	exited     bool
	// epoch is 0 while it is not a member. After each of its joins, it adds the partition to its session again.
	epoch int32
	joins int
}

// queueRecord is a locked offset. It has no value if compaction has removed the record.
type queueRecord struct {
	offset ident.Offset
	value  string
}

// queueOutcomes is what consumers do with a record, by weight.
var queueOutcomes = []choice[int8]{
	{84, "", share.Accept}, {9, "", share.Release}, {2, "", share.Reject}, {5, "", share.Renew},
}

func (s *queueSim) startConsumer() {
	if s.w.Now() < s.stoppedUntil {
		s.w.At(s.stoppedUntil, s.startConsumer)
		return
	}
	s.started++
	c := &queueConsumer{s: s, id: groupClients + ident.NodeID(s.started)}
	c.dice = NewDice(s.opts.Seed, queueStream+uint64(c.id))
	c.broker = s.guessLeader(s.source, c.dice)
	s.members = append(s.members, c)
	c.heartbeat()
	c.fetch()
}

// after calls f within a time, unless the process has exited by then.
func (c *queueConsumer) after(limit time.Duration, f func()) {
	c.s.w.After(c.dice.Between(limit/2, limit), func() {
		if !c.exited {
			f()
		}
	})
}

// exit ends the process and starts another. A broker notices the closed connection late, or never.
func (c *queueConsumer) exit(why string) {
	s := c.s
	s.w.Trace("consumer %d exits: %s", c.id, why)
	c.exited, s.members = true, slices.DeleteFunc(s.members, func(other *queueConsumer) bool { return other == c })
	for _, n := range s.nodes {
		if c.dice.Chance(850) {
			n.after(c.dice.Between(0, 50*time.Millisecond), func() { s.endSession(n, c.id) })
		}
	}
	s.w.After(c.dice.Between(0, 200*time.Millisecond), s.startConsumer)
}

func (c *queueConsumer) leave() {
	c.epoch = -1
	c.heartbeat()
	c.exit("it leaves")
}

func (c *queueConsumer) heartbeat() {
	type response = kmsg.ShareGroupHeartbeatResponse
	req := &kmsg.ShareGroupHeartbeatRequest{
		GroupID: queueGroup, MemberID: strconv.Itoa(int(c.id)), MemberEpoch: c.epoch,
		SubscribedTopicNames: []string{c.s.source.topic},
	}
	callCoordinator(c.s, c.id, c.s.guessLeader(c.s.offsets, c.dice),
		func(g *group.Shard, now group.Time, reply group.Reply[response]) {
			g.ShareGroupHeartbeat(now, group.Client{}, req, reply)
		}, func(resp *response, code *kerr.Error) {
			if code == nil && resp.ErrorCode != kerr.CoordinatorNotAvailable.Code {
				if c.epoch == 0 {
					c.joins++
				}
				c.epoch = resp.MemberEpoch // 0 after an error
			}
			c.after(groupHeartbeat, c.heartbeat)
		})
}

func (c *queueConsumer) fetch() {
	if c.epoch == 0 {
		c.after(50*time.Millisecond, c.fetch)
		return
	}
	joins := c.joins
	demand := share.Demand{Holder: share.Holder(c.id), Records: 1 + c.dice.IntN(16), Strict: c.dice.Chance(500)}
	queueCall(c.s, c.id, c.broker, func(n *isrNode, reply group.Reply[[]queueRecord]) {
		reply(c.s.serveShareFetch(n, demand, joins))
	}, func(records *[]queueRecord, code *kerr.Error) {
		if code != nil || len(*records) == 0 {
			if code != nil || c.dice.Chance(50) {
				c.broker = c.s.guessLeader(c.s.source, c.dice)
			}
			c.after(40*time.Millisecond, c.fetch)
		} else {
			c.process(*records)
		}
	})
}

// process works on records, at times for longer than their locks last. 1 record in 200 crashes every consumer.
func (c *queueConsumer) process(records []queueRecord) {
	work := 20 * time.Millisecond
	if c.s.faults && c.dice.Chance(40) {
		work = c.s.config.LockDuration * 3 / 2
	}
	c.after(work, func() {
		if slices.ContainsFunc(records, func(r queueRecord) bool { return hashValue(r.value)%200 == 0 }) {
			c.s.tally.Poisonings++
			c.exit("it received a poison record")
		} else {
			c.acknowledge(records)
		}
	})
}

func (c *queueConsumer) acknowledge(records []queueRecord) {
	var acks []share.Ack
	var renewed []queueRecord
	for _, r := range records {
		outcome := share.Gap
		if r.value != "" {
			outcome = choose(c.dice, queueOutcomes, nil)
		}
		if outcome == share.Renew {
			renewed = append(renewed, r)
		}
		if n := len(acks); n == 0 || acks[n-1].Last != r.offset-1 {
			acks = append(acks, share.Ack{First: r.offset})
		}
		last := &acks[len(acks)-1]
		last.Last, last.Types = r.offset, append(last.Types, outcome)
	}
	queueCall(c.s, c.id, c.broker, func(n *isrNode, reply group.Reply[struct{}]) {
		c.s.serveShareAcknowledge(n, share.Holder(c.id), acks, reply)
	}, func(_ *struct{}, code *kerr.Error) {
		if code == nil && len(renewed) > 0 {
			c.process(renewed)
		} else {
			c.after(time.Millisecond, c.fetch)
		}
	})
}
