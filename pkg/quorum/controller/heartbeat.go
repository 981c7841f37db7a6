package controller

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/metadata"
)

type brokerState int8

const (
	fenced brokerState = iota
	unfenced
	controlledShutdown
	shutdownNow
)

func (s brokerState) String() string {
	return [...]string{"fenced", "unfenced", "in controlled shutdown", "ready to shut down"}[s]
}

// BrokerHeartbeat (63) keeps a broker's session alive and moves it through its life: unfenced when it has applied
// its own registration and wants to, fenced when it wants to, and stopped only when it leads nothing and everybody
// else has heard of that. BROKER_ID_NOT_REGISTERED and STALE_BROKER_EPOCH tell the broker to register (again).
func (c *Controller) BrokerHeartbeat(now ident.Instant, request *kmsg.BrokerHeartbeatRequest) Decision {
	response := request.ResponseKind().(*kmsg.BrokerHeartbeatResponse)
	response.IsFenced = true
	if !c.active {
		response.ErrorCode = kerr.NotController.Code
		return notController(response)
	}
	c.enter(now)
	defer c.plan()
	id := ident.NodeID(request.BrokerID)
	b := c.appended.broker(id)
	switch {
	case b == nil:
		response.ErrorCode = kerr.BrokerIDNotRegistered.Code
		return c.answer(response)
	case b.Epoch != request.BrokerEpoch:
		response.ErrorCode = kerr.StaleBrokerEpoch.Code
		return c.answer(response)
	}
	s := c.sessions[id]
	c.renew(s, c.now)
	s.metadataOffset = max(s.metadataOffset, request.CurrentMetadataOffset)
	s.stopping = s.stopping || request.WantShutdown
	if SaysSlow(request) {
		s.slowUntil = c.now.Add(c.cfg.SessionTimeout)
	}
	reports, supported := logposition.Reports(request)
	if !supported && !s.neverReports {
		c.stopAwaiting()
	}
	s.neverReports = !supported
	caughtUp := request.CurrentMetadataOffset >= b.Epoch // the offset of its registration, not a moving end (KAFKA-13959)

	t := c.begin()
	t.dirsOffline(b, request.OfflineLogDirs)
	current := stateOf(b)
	next := c.nextBrokerState(current, b, s, request, caughtUp)
	relieved := 0
	switch {
	case next == unfenced && current == fenced:
		t.unfence(b)
	case next == fenced && current != fenced:
		t.fence(b)
	case next == shutdownNow && current != fenced:
		t.markShutdown(b)
		t.fence(b)
	case next == controlledShutdown:
		t.markShutdown(b)
		t.leaveAll(id, wholeDeparture)
	case next == unfenced && c.slow(id):
		relieved = t.relieve(id)
	}
	t.acceptReports(id, reports)
	response.IsCaughtUp, response.IsFenced, response.ShouldShutdown = caughtUp, next == fenced || next == shutdownNow, next == shutdownNow
	d := t.commit(response)
	if supported {
		logposition.SetQueries(response, c.queries(id))
	}
	switch {
	case relieved > 0:
		d.Reason = fmt.Sprintf("leadership of %d partitions moves away from broker %d: its disk is slow", relieved, id)
	case next != current:
		d.Reason = fmt.Sprintf("heartbeat from broker %d (epoch %d): it is now %s", id, b.Epoch, next)
	}
	if next != controlledShutdown {
		s.shutdownOffset = ident.UnknownOffset
	} else if s.shutdownOffset == ident.UnknownOffset {
		// Fixed once: under load a moving one would never be reached (KAFKA-14292).
		s.shutdownOffset = c.nextOffset - 1
	}
	return d
}

// markShutdown records that a broker stops on request. Kafka omits the record for a broker that leads nothing, but it is
// the only way for a reader of the metadata to distinguish that shutdown from a crash.
func (t *tx) markShutdown(b *metadata.Broker) {
	if !b.InControlledShutdown {
		t.add(&metadata.BrokerRegistrationChangeRecord{BrokerID: b.ID, BrokerEpoch: b.Epoch, InControlledShutdown: metadata.ControlledShutdown})
	}
}

func stateOf(b *metadata.Broker) brokerState {
	switch {
	case b.Fenced:
		return fenced
	case b.InControlledShutdown:
		return controlledShutdown
	}
	return unfenced
}

// nextBrokerState is KIP-631's state machine.
func (c *Controller) nextBrokerState(current brokerState, b *metadata.Broker, s *session, request *kmsg.BrokerHeartbeatRequest, caughtUp bool) brokerState {
	leads := func() bool { return c.appended.leadsAny(b.ID) }
	switch current {
	case fenced:
		switch {
		case s.stopping:
			return shutdownNow
		case !request.WantFence && caughtUp:
			return unfenced
		}
		return fenced
	case unfenced:
		switch {
		case request.WantFence && s.stopping:
			return shutdownNow
		case request.WantFence:
			return fenced
		case s.stopping && leads():
			return controlledShutdown
		case s.stopping:
			return shutdownNow
		}
		return unfenced
	}
	if leads() || s.shutdownOffset == ident.UnknownOffset || c.lowestMetadataOffset() < int64(s.shutdownOffset) {
		return controlledShutdown
	}
	return shutdownNow
}

// dirsOffline takes a broker's replicas in directories that it can't use any more out of the ISR and moves what
// they lead, and notes what is left of its directories (KIP-858). What was acknowledged there may be lost, so none of them
// is eligible.
func (t *tx) dirsOffline(b *metadata.Broker, offline [][16]byte) {
	var left, lost []ident.UUID
	for _, dir := range b.LogDirs {
		if slices.Contains(offline, [16]byte(dir)) {
			lost = append(lost, dir)
		} else {
			left = append(left, dir)
		}
	}
	if len(lost) == 0 {
		return
	}
	s := t.state()
	var affected []ident.TopicPartition
	for _, tp := range s.electableOn(b.ID) {
		_, p := s.partition(tp)
		dir, ok := p.Directory(b.ID)
		if ok && (slices.Contains(lost, dir) || dir == ident.LostDirectory && len(left) == 0) {
			affected = append(affected, tp)
		}
	}
	t.leave(b.ID, affected, uncleanDeparture)
	// A record can't say that no directory is left: it would read as no change. Such a broker stops by itself.
	if len(left) > 0 {
		t.add(&metadata.BrokerRegistrationChangeRecord{BrokerID: b.ID, BrokerEpoch: b.Epoch, LogDirs: left})
	}
}
