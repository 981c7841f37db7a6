package producerstate

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Description is log.ProducerState, which documents the fields.
type Description struct {
	ID               int64
	Epoch            int16
	LastSequence     int32
	LastTimestamp    int64
	CoordinatorEpoch int32
	TransactionStart ident.Offset
}

// States returns all producers, ordered by id.
func (p *State) States() []Description {
	states := make([]Description, 0, len(p.byID))
	for _, s := range p.byID {
		states = append(states, s.state())
	}
	slices.SortFunc(states, func(a, b Description) int { return cmp.Compare(a.ID, b.ID) })
	return states
}

func (s *producer) state() Description {
	return Description{
		ID: s.id, Epoch: s.epoch, LastSequence: s.last().LastSequence, LastTimestamp: s.lastTimestamp,
		CoordinatorEpoch: s.coordinatorEpoch, TransactionStart: s.txnFirst,
	}
}
