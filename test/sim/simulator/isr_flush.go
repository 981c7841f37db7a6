package simulator

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// isrFlush is the flush policy of a FlushSwitched run: as committed, and who has taken it over.
type isrFlush struct {
	on   bool // and nobody has asked for another one since
	said bool
	at   ident.Offset // of the image that has it
	// holds are the nodes that go by it and have flushed everything since: from then on they vouch for nothing else.
	holds map[ident.NodeID]bool
}

// flushCounts says whether all that is committed is on the disks of the ISR, so that machines may lose the rest.
func (s *isrSim) flushCounts() bool {
	return s.plan.disk == FlushAlways || s.plan.disk == FlushSwitched && s.flush.on && len(s.flush.holds) == len(s.nodes)
}

func (s *isrSim) noteFlushed(n *isrNode) {
	if !s.flush.on || s.flush.holds[n.id] || n.known() < s.flush.at {
		return
	}
	for _, r := range n.replicas {
		if r != nil && r.leaving == nil && r.part.Log().FlushedOffset() != r.end() {
			return
		}
	}
	s.flush.holds[n.id] = true
	s.w.Trace("node %d has flushed all since the switch", n.id)
}

// switchFlush changes the topics' flush.messages.
func (s *isrSim) switchFlush(d Dice) {
	on := !s.flush.on
	s.flush.on = false // until it is committed and taken over
	s.w.Trace("flush always becomes %v", on)
	var value *string
	if on {
		value = kmsg.StringPtr("1")
	}
	s.setConfig(d, topicconfig.FlushMessages, value)
}

// flushCommitted notes what the topics' configuration says.
func (s *isrSim) flushCommitted() {
	on := true
	for _, p := range s.parts {
		value, _ := s.image.Config(metadata.ResourceTopic, p.topic).Get(topicconfig.FlushMessages)
		on = on && value == "1"
	}
	if s.plan.disk != FlushSwitched || on == s.flush.on && on == s.flush.said {
		return
	}
	s.counts.Switches++
	s.flush = isrFlush{on: on, said: on, holds: map[ident.NodeID]bool{}}
	s.flush.at, _ = s.image.Position()
}

// loseMachine has one machine lose its power.
func (s *isrSim) loseMachine(d Dice, n *isrNode) {
	s.counts.Losses++
	n.loseMachine(d.IntN(100))
	n.restartAfter(d.Between(10*time.Millisecond, 4*time.Second))
}

// blackout has all of them lose it at once.
func (s *isrSim) blackout(d Dice) {
	s.counts.Blackouts++
	s.w.Trace("blackout")
	for _, n := range s.nodes {
		if n.up {
			s.loseMachine(d, n)
		}
	}
}
