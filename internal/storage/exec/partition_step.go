package exec

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// step passes an event to the core and performs its effects, whose results are further events.
func (p *Partition) step(now ident.Instant, ev replication.Event) {
	p.enqueue(ev)
	for done := 0; done < len(p.todo); { // perform adds to it
		next := p.todo[done]
		done++
		p.eff.Reset()
		p.core.Step(now, next, &p.eff)
		p.perform()
	}
	clear(p.todo)
	p.todo = p.todo[:0]
	p.flusher.observe(now)
}

func (p *Partition) enqueue(ev replication.Event) { p.todo = append(p.todo, ev) }

// perform applies the effects of one event to the log, and collects those that are for the caller. An operation that fails
// enqueues replication.DirFailed itself, so the core learns of the failure before the operation's result.
func (p *Partition) perform() {
	e := &p.eff
	p.collect(e)
	if e.AssignEpoch != nil {
		p.health.check("assign epoch", p.log.AssignEpoch(*e.AssignEpoch))
	}
	for _, token := range e.Append {
		p.enqueue(p.append(token))
	}
	if e.AppendFetched > 0 {
		p.enqueue(p.appendFetched(e.AppendFetched))
	}
	if t := e.Truncate; t != nil {
		switch done, err := p.truncate(*t, e.Seed); {
		case err != nil:
			p.health.check("truncate", err)
		case done:
			p.enqueue(replication.TruncateDone{})
		default:
			p.enqueue(p.scrubber.state())
			p.enqueue(replication.TruncateRejected{})
		}
	}
	if e.Discard {
		p.enqueue(p.scrubber.discard(&p.outputs))
		p.enqueue(replication.DiscardDone{})
	}
	if e.Refilled {
		p.enqueue(p.scrubber.endRefill())
	}
	if e.Verify {
		p.scrubber.verify()
	}
	if e.RaiseLogStart != nil {
		p.enqueue(p.tiers.raiseStart(*e.RaiseLogStart))
	}
	if e.Flush {
		p.flusher.request()
	}
}

func (p *Partition) collect(e *replication.Effects) {
	for _, c := range e.Completed {
		done := Produced{Token: c.Token, Code: c.Code, Base: c.Base, LogStart: c.LogStart, LogAppendTime: -1, Message: p.appendErr}
		if stamp, ok := p.stamps[c.Token]; ok {
			done.LogAppendTime = stamp
			delete(p.stamps, c.Token)
		}
		p.outputs.Completed = append(p.outputs.Completed, done)
	}
	p.appendErr = ""
	for _, a := range e.ReadResults {
		p.answer = a
	}
	p.deleted = append(p.deleted, e.Deleted...)
	p.outputs.Wake = append(p.outputs.Wake, e.Wake...)
	p.outputs.Facts = append(p.outputs.Facts, e.Facts...)
	if e.Proposal != nil {
		p.outputs.Proposal = e.Proposal
	}
	p.outputs.Fetcher = p.outputs.Fetcher || e.Fetcher
	p.outputs.HighWatermark = p.outputs.HighWatermark || e.HighWatermark
	p.outputs.Directory = p.outputs.Directory || e.Directory
}

// truncate returns false if the truncation must wait until the replica is withdrawn; see Replica.Withdrawn. With seed, the
// log restarts from the seed in the current fetch response.
func (p *Partition) truncate(t replication.Truncation, seed bool) (bool, error) {
	if seed {
		return true, p.tiers.reseed(*p.tiers.seed)
	}
	if p.tiers.both.Attached() && (t.Full || t.To < p.log.StartOffset()) {
		return true, p.tiers.restart(t)
	}
	// A log that is durably empty at that offset has only leader epochs to drop, which needs no disk. Deleted records that
	// remain in a segment must be removed, because the next records may have a lower epoch. So must an open transaction,
	// whose marker may never arrive, and a compaction basis.
	if t.Full && (p.log.Size() > 0 || p.log.DurableStartOffset() != t.To || p.log.EndOffset() != t.To ||
		p.log.Producers().OpenTransactions() > 0 || p.log.CompactionBasis().End > t.To) {
		return true, p.log.TruncateFully(t.To)
	}
	if t.Full || p.core.Withdrawn() {
		return true, p.log.Truncate(t.To)
	}
	return p.log.TruncateIfIntact(t.To)
}
