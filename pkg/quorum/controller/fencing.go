package controller

import (
	"fmt"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// A departure says whether a broker that leaves ISRs still has what it acknowledged, and so may be eligible.
type departure bool

const (
	wholeDeparture   departure = false
	uncleanDeparture departure = true
)

// leave takes the broker out of the ISR of those partitions, and after an unclean departure out of their ELR, and moves
// what it leads of them. At level 0 the last member of an ISR stays in it, without leading. What finds no room in this
// decision is left to settle.
func (t *tx) leave(id ident.NodeID, partitions []ident.TopicPartition, how departure) (done bool) {
	s := t.state()
	heirs := s.heirs(id, partitions)
	for _, tp := range partitions {
		if !t.room() && t.split != nil {
			t.split()
		} else if !t.room() {
			t.c.unsettled = true
			return false
		}
		topic, p := s.partition(tp)
		ch := s.change(tp, p, id)
		ch.isr = without(p.ISR, []ident.NodeID{id})
		ch.favor(heirs)
		if how == uncleanDeparture {
			ch.unclean = id
		}
		ch.election = s.automatic(topic)
		if r := ch.record(); r != nil {
			t.add(r)
		}
	}
	return true
}

// leaveAll is leave of all that the broker is in.
func (t *tx) leaveAll(id ident.NodeID, how departure) (done bool) {
	s := t.state()
	if how == uncleanDeparture {
		return t.leave(id, s.electableOn(id), how)
	}
	return t.leave(id, s.inSyncOn(id), how)
}

// fence writes that the broker is fenced, and before it what follows for its partitions.
func (t *tx) fence(b *metadata.Broker) {
	t.c.stopAwaiting()
	t.leaveAll(b.ID, wholeDeparture)
	t.add(&metadata.BrokerRegistrationChangeRecord{BrokerID: b.ID, BrokerEpoch: b.Epoch, Fenced: metadata.Fence})
}

// unfence writes that the broker is unfenced and elects leaders for the partitions that have none.
func (t *tx) unfence(b *metadata.Broker) {
	t.c.sessions[b.ID].starting = false
	t.add(&metadata.BrokerRegistrationChangeRecord{BrokerID: b.ID, BrokerEpoch: b.Epoch, Fenced: metadata.Unfence})
	t.electLeaderless()
}

// electLeaderless elects leaders for the partitions without one, as far as they can be. What finds no room in this
// decision is left to settle.
func (t *tx) electLeaderless() { t.reconsider(t.state().leaderless()) }

// settle finishes what one decision could not hold, and what a leader before this one left unfinished: brokers that
// may not be in sync leave, partitions without a leader get one. It takes as many decisions as it needs.
func (c *Controller) settle() (decisions []Decision) {
	if !c.unsettled {
		return nil
	}
	c.unsettled = false
	t := c.begin()
	t.split = func() {
		d := t.commit(nil)
		d.Reason = fmt.Sprintf("updating %d partitions after broker state changes", len(d.Records))
		decisions = append(decisions, d)
		t.records, t.applied, t.bytes = nil, 0, 0
	}
	t.leaveInactive()
	t.electLeaderless()
	if len(t.records) > 0 {
		t.split()
	}
	return decisions
}

// leaveInactive removes the inactive brokers from all partitions, and then the active ones from those in their
// offline directories.
func (t *tx) leaveInactive() {
	s := *t.state()
	active := map[ident.NodeID]bool{}
	for b := range s.image.Brokers() {
		active[b.ID] = b.Active()
	}
	for _, id := range s.electableBrokers(func(id ident.NodeID, _ *metadata.Partition) bool { return !active[id] }) {
		t.leaveAll(id, s.departureOf(id))
	}
	offline := func(id ident.NodeID, p *metadata.Partition) bool { return active[id] && !s.directoryOnline(id, p) }
	for _, id := range s.electableBrokers(offline) {
		t.leaveOffline(id)
	}
}

// departureOf is how a broker leaves that is not active. One that is not even registered any more may come back with
// anything.
func (s *state) departureOf(id ident.NodeID) departure { return departure(s.broker(id) == nil) }

// leaveOffline is leave of what is in directories that the broker has not. What is damaged there leaves too, unless
// nobody else is in sync.
func (t *tx) leaveOffline(id ident.NodeID) {
	s := t.state()
	var offline, damaged []ident.TopicPartition
	for _, tp := range s.inSyncOn(id) {
		switch _, p := s.partition(tp); {
		case damagedIn(p, id):
			damaged = append(damaged, tp)
		case !s.directoryOnline(id, p):
			offline = append(offline, tp)
		}
	}
	if t.leave(id, offline, wholeDeparture) {
		t.reconsider(damaged)
	}
}

// reconsider writes what the rules make of the partitions as they are: leave, by nobody.
func (t *tx) reconsider(partitions []ident.TopicPartition) {
	t.leave(ident.NoNode, partitions, wholeDeparture)
}

// expire fences the brokers whose session has ended. Each is decided on what the ones before it left behind
// (KAFKA-13173).
func (c *Controller) expire() []Decision {
	var decisions []Decision
	for _, id := range c.sessionOrder() {
		b := c.appended.broker(id)
		if b == nil || b.Fenced || !c.expired(id) {
			continue
		}
		t := c.begin()
		t.fence(b)
		d := t.commit(nil)
		d.Reason = fmt.Sprintf("broker %d is fenced: no heartbeat for %s", id, c.now.Sub(c.sessions[id].contact))
		decisions = append(decisions, d)
	}
	return decisions
}
