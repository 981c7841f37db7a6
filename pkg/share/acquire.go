package share

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Demand is what a member requests from one partition.
type Demand struct {
	Holder Holder
	// Records is rounded up to the end of a batch, unless Strict is set (KIP-1206).
	Records int
	Strict  bool
	// Window is Config.Window, or less if memory is short.
	Window int
	// Accompanied is set if the member may have other records, from any broker. It then receives no last attempt.
	Accompanied bool
}

// Batch is the span of a record batch.
type Batch struct {
	First, Last ident.Offset
	// Hidden batches have nothing for the group: they are empty, markers, or aborted while it reads only committed records.
	Hidden bool
}

// Acquisition locks records for one response. The caller reads the log from Next, and passes each batch to Offer until
// Done is set. It makes no other call to the Partition meanwhile.
type Acquisition struct {
	Next ident.Offset
	Done bool
	// Locked has the records to deliver, and Records their number.
	Locked  []Range
	Records int
	// Isolated is set if the only record in Locked is on its last attempt. Deferred is set if the acquisition has stopped
	// before such a record, because the member would have others too.
	Isolated, Deferred bool
	// Expired counts the offsets that the log deleted before the group had finished them.
	Expired int64

	p        *Partition
	demand   Demand
	deadline ident.Instant
	// halved is set once the demand is reduced because of repeated failures.
	halved bool
}

// Acquire begins an acquisition. logStart is the partition's log start offset.
func (p *Partition) Acquire(now ident.Instant, d Demand, logStart ident.Offset) Acquisition {
	a := Acquisition{p: p, demand: d, deadline: now.Add(p.Config.LockDuration), Next: p.start}
	p.window, p.logStart = d.Window, logStart
	if a.Done = !p.IsStored(p.pausedUntil) || d.Records <= 0; a.Done {
		return a
	}
	a.Expired = a.skipTo(logStart)
	for a.Next < p.End() && p.slot(a.Next).status != Available {
		a.Next++
	}
	a.Done = a.Done || !a.fits(a.Next)
	return a
}

// fits reports whether an offset that is at most the window's end can have a slot.
func (a *Acquisition) fits(offset ident.Offset) bool {
	return offset < a.p.End() || len(a.p.slots) < a.demand.Window
}

// skipTo finishes the available offsets from Next up to end, which have no records for the group. It returns their number.
func (a *Acquisition) skipTo(end ident.Offset) (skipped int64) {
	p := a.p
	for ; a.Next < min(end, p.End()); a.Next++ {
		if s := p.slot(a.Next); s.status == Available {
			*s = slot{status: Finished}
			skipped++
		}
	}
	p.advance()
	if a.Next = max(a.Next, p.start); a.Next < end && len(p.slots) == 0 {
		skipped += int64(end - a.Next)
		p.start, a.Next = end, end
	}
	for ; a.Next < end && a.fits(a.Next); a.Next++ {
		p.slots = append(p.slots, slot{status: Finished})
		skipped++
	}
	a.Done = a.Next < end
	if skipped > 0 {
		p.changes++
	}
	return skipped
}

// Offer takes the next batch of the log, and reports whether the response must include it.
func (a *Acquisition) Offer(b Batch) (include bool) {
	if b.Hidden {
		a.skipTo(b.Last + 1)
		return false
	}
	before := a.Records
	for a.skipTo(b.First); a.Next <= b.Last && !a.Done; a.Next++ {
		a.lock(a.Next)
	}
	a.Done = a.Done || a.Records >= a.demand.Records
	return a.Records > before
}

// lock acquires one offset if it is available and within all limits.
func (a *Acquisition) lock(offset ident.Offset) {
	p := a.p
	if a.Done = !a.fits(offset); a.Done {
		return
	}
	if offset == p.End() {
		p.slots = append(p.slots, slot{})
	}
	s := p.slot(offset)
	if s.status != Available {
		return
	}
	switch {
	case !p.awaitsLastAttempt(*s):
		a.narrow(offset)
	case a.Records > 0 || a.demand.Accompanied:
		a.Deferred = true
		a.Done = true
		return
	default:
		a.Isolated = true
	}
	*s = slot{status: acquired, deliveries: min(s.deliveries+1, MaxDeliveries), holder: a.demand.Holder, deadline: a.deadline}
	p.expiry = min(p.expiry, a.deadline)
	a.Locked = extend(a.Locked, offset, *s)
	a.Records++
	a.Done = a.Isolated || a.demand.Strict && a.Records >= a.demand.Records
}

func (p *Partition) awaitsLastAttempt(s slot) bool {
	return s.status == Available && s.deliveries > 0 && int(s.deliveries) >= p.Config.DeliveryLimit-1
}

// HasLastAttempt reports whether any record is available for its last attempt.
func (p *Partition) HasLastAttempt() bool { return slices.ContainsFunc(p.slots, p.awaitsLastAttempt) }

// HasLocks reports whether a member has locked any record.
func (p *Partition) HasLocks(holder Holder) bool {
	return slices.ContainsFunc(p.slots, func(s slot) bool { return s.heldBy(holder) })
}

// narrow delivers fewer records at a time once they have used half of their attempts, so that a record that
// crashes its consumer fails fewer of its neighbours.
func (a *Acquisition) narrow(offset ident.Offset) {
	limit, first := a.p.Config.DeliveryLimit, *a.p.slot(offset)
	failures, tolerated := int(first.deliveries), max(2, (limit+1)/2)
	if failures >= tolerated && !a.halved {
		rest := a.p.slots[offset-a.p.start:]
		run := slices.IndexFunc(rest, func(s slot) bool { return s != first })
		if run < 0 {
			run = len(rest)
		}
		a.demand.Records = min(a.demand.Records, a.Records+max(1, run>>(failures-tolerated+1)))
		a.demand.Strict, a.halved = true, true
	}
}
