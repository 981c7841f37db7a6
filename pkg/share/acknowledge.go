package share

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
)

// The types of acknowledgements.
const (
	Gap int8 = iota
	Accept
	Release
	Reject
	Renew
)

// Ack acknowledges a range of offsets, with one type for all or one for each.
type Ack struct {
	First, Last ident.Offset
	Types       []int8
}

// Acknowledge applies all of a member's acknowledgements or none. They have succeeded once the returned sequence is
// stored. mayRenew is the request's IsRenewAck. An error wraps a *kerr.Error.
func (p *Partition) Acknowledge(now ident.Instant, holder Holder, acks []Ack, mayRenew bool) (Sequence, error) {
	p.Tick(now)
	previous := ident.UnknownOffset
	for _, a := range acks {
		if err := p.check(holder, a, previous, mayRenew); err != nil {
			return 0, err
		}
		previous = a.Last
	}
	for _, a := range acks {
		for offset := max(a.First, p.start); offset <= a.Last; offset++ {
			switch s := p.slot(offset); a.Types[min(int(offset-a.First), len(a.Types)-1)] {
			case Gap, Accept:
				p.finish(s)
			case Release:
				p.unlock(s)
			case Reject:
				p.abandon(s)
			case Renew:
				s.deadline = now.Add(p.Config.LockDuration)
				p.expiry = min(p.expiry, s.deadline)
			}
		}
	}
	p.advance()
	return p.changes, nil
}

// check validates a range that follows the offset previous. Offsets below the start are finished, and ignored.
func (p *Partition) check(holder Holder, a Ack, previous ident.Offset, mayRenew bool) error {
	if a.First <= previous || a.Last < a.First || len(a.Types) != 1 && a.Last-a.First != ident.Offset(len(a.Types)-1) {
		return fmt.Errorf("%w: ranges must ascend, and have 1 type or 1 for each offset", kerr.InvalidRequest)
	}
	for _, kind := range a.Types {
		switch {
		case kind < Gap || kind > Renew || kind == Renew && !mayRenew:
			return fmt.Errorf("%w: acknowledgement type %d is unknown, or needs IsRenewAck", kerr.InvalidRequest, kind)
		case kind == Renew && !p.Config.Renew:
			return fmt.Errorf("%w: the group's share.renew.acknowledge.enable is false", kerr.InvalidRecordState)
		}
	}
	if a.Last >= p.End() && len(p.slots) > 0 {
		return fmt.Errorf("%w: offset %d has not been delivered by this leader", kerr.InvalidRequest, a.Last)
	}
	for offset := max(a.First, p.start); offset <= a.Last; offset++ {
		if offset >= p.End() || !p.slot(offset).heldBy(holder) {
			return fmt.Errorf("%w: the member has no lock on offset %d; acknowledge or renew records within "+
				"share.record.lock.duration.ms", kerr.InvalidRecordState, offset)
		}
	}
	return nil
}

func (s *slot) heldBy(holder Holder) bool { return s.status == acquired && s.holder == holder }

func (p *Partition) finish(s *slot) {
	*s = slot{status: Finished}
	p.changes++
}

// unlock ends a delivery that has failed.
func (p *Partition) unlock(s *slot) {
	if int(s.deliveries) >= p.Config.DeliveryLimit {
		p.abandon(s)
		return
	}
	*s = slot{status: Available, deliveries: s.deliveries}
	p.changes++
}

// abandon ends the deliveries of a record that no member has accepted.
func (p *Partition) abandon(s *slot) {
	p.Abandoned++
	*s = slot{status: Archiving, deliveries: s.deliveries}
	p.archiving++
	p.changes++
}

// ReleaseAll ends the locks of a member that has closed its session or its connection. Each counts as a failed delivery.
func (p *Partition) ReleaseAll(holder Holder) {
	p.unlockIf(func(s *slot) bool { return s.holder == holder })
}

// ReturnAll ends the locks of a member whose session the broker has ended. The deliveries do not count, so the stored
// state does not change.
func (p *Partition) ReturnAll(holder Holder) {
	for i := range p.slots {
		if s := &p.slots[i]; s.heldBy(holder) {
			*s = slot{status: Available, deliveries: s.deliveries - 1}
		}
	}
	p.unlockIf(func(*slot) bool { return false }) // updates the next deadline
}

// NextDeadline returns when Tick must be called next. It is ident.Never only if there are no locks.
func (p *Partition) NextDeadline() ident.Instant { return p.expiry }

// Tick ends the locks that have expired.
func (p *Partition) Tick(now ident.Instant) {
	if now >= p.expiry {
		p.unlockIf(func(s *slot) bool { return s.deadline <= now })
	}
}

func (p *Partition) unlockIf(match func(*slot) bool) {
	p.expiry = ident.Never
	for i := range p.slots {
		switch s := &p.slots[i]; {
		case s.status != acquired:
		case match(s):
			p.unlock(s)
		default:
			p.expiry = min(p.expiry, s.deadline)
		}
	}
	p.advance()
}
