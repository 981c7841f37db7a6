package controller

import (
	"cmp"
	"math"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// A session is what the active controller remembers of a registered broker and no record holds.
type session struct {
	epoch          int64         // of the registration that it is about
	contact        ident.Instant // when the broker was last heard of
	expiry         ident.Instant // one session timeout after contact, plus the controller's stalls since then
	extended       bool          // a stall has postponed expiry since contact
	metadataOffset int64         // the highest metadata offset that it said it had applied; -1 when not known
	stopping       bool          // it has said that it wants to stop, which no process takes back: a heartbeat from before may come late, by another connection
	starting       bool          // it has registered with this controller and has not been unfenced since
	neverReports   bool          // its heartbeats lack the field for log positions: it runs Kafka
	slowUntil      ident.Instant // until when it counts as one whose disk is slow; see slowleader.go
	newUntil       ident.Instant // until when balancing skips it because it has just registered
	shutdownOffset ident.Offset  // what the others must have applied before it may stop; unknown when it does not want to
}

func (c *Controller) startSession(id ident.NodeID) {
	c.sessions[id] = &session{epoch: c.appended.broker(id).Epoch, metadataOffset: -1, shutdownOffset: ident.UnknownOffset}
	c.renew(c.sessions[id], c.now)
}

// Contact notes that a broker was heard of at the given time, so that a heartbeat that waits behind other work
// counts from when it came, even if nobody waits for its answer any more (KAFKA-15019). A loop with such heartbeats
// at hand reports them before it calls Tick.
func (c *Controller) Contact(at ident.Instant, id ident.NodeID, brokerEpoch int64) {
	if s := c.sessions[id]; s != nil && s.epoch == brokerEpoch {
		c.renew(s, at)
	}
}

// renew records contact with a broker. It never shortens the session.
func (c *Controller) renew(s *session, at ident.Instant) {
	if at >= s.contact {
		s.contact, s.expiry, s.extended = at, max(s.expiry, at.Add(c.cfg.SessionTimeout)), false
	}
}

// extendSessions excludes the stall that has just ended from every session, because heartbeats may be waiting in
// socket buffers (KAFKA-15019).
//
// The stall began somewhere between lastCall and the missed deadline. The first stall after a contact is counted from
// lastCall, so that no single stall expires a session. Later ones are counted from the deadline, so that sessions
// still expire when every call is late.
func (c *Controller) extendSessions(lastCall ident.Instant) {
	for _, s := range c.sessions {
		began := lastCall
		if s.extended {
			began = max(lastCall, c.deadline)
		}
		if stall := c.now.Sub(max(began, s.contact)); stall > 0 {
			s.expiry, s.extended = s.expiry.Add(stall), true
		}
	}
}

func (c *Controller) expired(id ident.NodeID) bool {
	s := c.sessions[id]
	return s == nil || c.now >= s.expiry
}

// nextExpiry is when the first session of an unfenced broker ends.
func (c *Controller) nextExpiry() ident.Instant {
	next := ident.Never
	for b := range c.appended.image.Brokers() {
		if s := c.sessions[b.ID]; s != nil && !b.Fenced {
			next = min(next, s.expiry)
		}
	}
	return next
}

// sessionOrder returns the brokers with sessions, the longest silent one first.
func (c *Controller) sessionOrder() []ident.NodeID {
	ids := make([]ident.NodeID, 0, len(c.sessions))
	for id := range c.sessions {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	slices.SortStableFunc(ids, func(a, b ident.NodeID) int { return cmp.Compare(c.sessions[a].contact, c.sessions[b].contact) })
	return ids
}

// lowestMetadataOffset is up to where every broker that takes part has applied the metadata log.
func (c *Controller) lowestMetadataOffset() int64 {
	lowest := int64(math.MaxInt64)
	for b := range c.appended.image.Brokers() {
		if b.Active() {
			lowest = min(lowest, c.sessions[b.ID].metadataOffset)
		}
	}
	return lowest
}
