package producerstate

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
)

// ProducerBytes is the memory charged for one producer of one log: its state, map entry and pending snapshot entry.
const ProducerBytes = 320

// minProducers is the number of producers up to which a log never evicts on its own.
const minProducers = 1024

// Budget is log.ProducerBudget, which documents the fields.
type Budget struct {
	Quota    *membudget.Quota
	Exceeded func()
	Evicted  func(producers int)
}

// insert adds a producer that is not in the map yet.
func (p *State) insert(s *producer) {
	p.byID[s.id] = s
	b := p.budget
	if b == nil || b.Quota.TryAcquire(ProducerBytes) {
		return
	}
	b.Quota.Overdraw(ProducerBytes)
	b.Exceeded()
	if idle := p.Len() - p.OpenTransactions(); idle > minProducers && b.Quota.Used() > b.Quota.Capacity()/8*9 {
		p.Evict(p.Len() - idle/4)
	}
}

// Evict drops all but the keep producers that appended last, and returns how many it dropped. Like an expired
// producer, an evicted one may continue with any sequence number. A producer with an open transaction always stays.
func (p *State) Evict(keep int) int {
	excess := p.Len() - max(keep, p.OpenTransactions())
	if excess <= 0 {
		return 0
	}
	idle := make([]*producer, 0, p.Len())
	for _, s := range p.byID {
		if s.txnFirst < 0 {
			idle = append(idle, s)
		}
	}
	slices.SortFunc(idle, byLastAppend)
	evicted := p.removeIf(func(s *producer) bool { return byLastAppend(s, idle[excess-1]) <= 0 })
	if p.budget != nil {
		p.budget.Evicted(evicted)
	}
	return evicted
}

// ExpireBefore drops the producers that last appended before the given time and have no open transaction.
func (p *State) ExpireBefore(ms int64) {
	p.removeIf(func(s *producer) bool { return s.seenMs < ms })
}

// byLastAppend falls back to timestamps, because a snapshot has no offset for a producer whose last batch is a marker.
func byLastAppend(a, b *producer) int {
	return cmp.Or(
		cmp.Compare(a.lastOffset(), b.lastOffset()),
		cmp.Compare(a.lastTimestamp, b.lastTimestamp),
		cmp.Compare(a.id, b.id),
	)
}

func (s *producer) lastOffset() ident.Offset {
	return max(s.last().Last, s.lastMarker)
}

func (p *State) clear() {
	p.transactions.open = nil
	p.replace(map[int64]*producer{})
}

// removeIf drops producers without an open transaction and returns how many. It builds a new map, because a map never
// shrinks.
func (p *State) removeIf(drop func(*producer) bool) int {
	kept := map[int64]*producer{}
	for id, s := range p.byID {
		if s.txnFirst >= 0 || !drop(s) {
			kept[id] = s
		} else {
			p.transactions.forgottenMarker = max(p.transactions.forgottenMarker, s.lastMarker)
		}
	}
	return p.replace(kept)
}

func (p *State) replace(kept map[int64]*producer) int {
	removed := p.Len() - len(kept)
	p.byID = kept
	if p.budget != nil {
		p.budget.Quota.Release(int64(removed) * ProducerBytes)
	}
	return removed
}

// ReleaseBudget ends the accounting for a log that is being closed.
func (p *State) ReleaseBudget() {
	if p.budget != nil {
		p.budget.Quota.Release(int64(p.Len()) * ProducerBytes)
		p.budget = nil
	}
}
