package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// slowTag is the tagged field of a BrokerHeartbeat (63) by which a broker says that its disk is slow. It has no content.
// It is not one of Kafka's, which are counted from 0 on; whoever does not know it passes over it.
const slowTag = 18519

// SaySlow has a heartbeat say that the broker's disk is slow, and that it wants to lead nothing that others can lead.
func SaySlow(request *kmsg.BrokerHeartbeatRequest) { request.UnknownTags.Set(slowTag, nil) }

// SaysSlow says whether a heartbeat does.
func SaysSlow(request *kmsg.BrokerHeartbeatRequest) (slow bool) {
	request.UnknownTags.Each(func(tag uint32, _ []byte) { slow = slow || tag == slowTag })
	return slow
}

// maxRelief is how many leaders move away from a slow broker with one of its heartbeats.
const maxRelief = 100

// slow says whether the broker's disk is: it says so with each heartbeat, and one that comes late, by another connection,
// takes nothing back. Nothing of it is written: a new controller is told by the next heartbeats.
func (c *Controller) slow(id ident.NodeID) bool {
	s := c.sessions[id]
	return s != nil && c.now < s.slowUntil
}

// relieve moves some of what the broker leads to others in sync whose disks are not slow, and says how much. The broker
// stays in sync, and goes on leading what nobody else can.
func (t *tx) relieve(id ident.NodeID) (moved int) {
	s := t.state()
	// This runs for each heartbeat, so partitions that cannot move must not cost an election.
	led := s.partitionsWhere(func(p *metadata.Partition) bool {
		return p.Leader == id && slices.ContainsFunc(p.ISR, func(other ident.NodeID) bool { return other != id && !t.c.slow(other) })
	})
	heirs := s.heirs(id, led)
	for _, tp := range led {
		_, p := s.partition(tp)
		ch := s.change(tp, p, ident.NoNode)
		ch.favor(heirs)
		alive := ch.alive
		ch.alive = func(other ident.NodeID) bool { return other != id && alive(other) && !t.c.slow(other) }
		if !slices.ContainsFunc(p.ISR, ch.lead) {
			continue
		}
		if moved == maxRelief || !t.room() {
			break
		}
		if r := ch.record(); r != nil {
			t.add(r)
			moved++
		}
	}
	return moved
}
