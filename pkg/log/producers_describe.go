package log

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// ProducerState is the latest state of one idempotent producer in a log.
type ProducerState struct {
	ID    int64
	Epoch int16
	// LastSequence is -1 if no batch of the current epoch is known.
	LastSequence int32
	// LastTimestamp is the highest record timestamp of the last batch, in ms since 1970.
	LastTimestamp int64
	// CoordinatorEpoch and TransactionStart are -1 unless the log has transactional records.
	CoordinatorEpoch int32
	TransactionStart ident.Offset
}

// States returns all producers, ordered by id.
func (p *Producers) States() []ProducerState {
	states := make([]ProducerState, 0, len(p.byID))
	for _, s := range p.byID {
		states = append(states, s.state())
	}
	slices.SortFunc(states, func(a, b ProducerState) int { return cmp.Compare(a.ID, b.ID) })
	return states
}

func (s *producer) state() ProducerState {
	return ProducerState{
		ID: s.id, Epoch: s.epoch, LastSequence: s.last().lastSequence, LastTimestamp: s.lastTimestamp, CoordinatorEpoch: s.coordinatorEpoch, TransactionStart: s.txnFirst,
	}
}
