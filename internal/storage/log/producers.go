package log

import (
	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// ProducerBytes is the memory charged for one producer of one log: its state, map entry and pending snapshot entry.
const ProducerBytes = producerstate.ProducerBytes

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

// Producers is a log's state of idempotent producers: Kafka's ProducerStateManager. It belongs to the log's owner.
type Producers producerstate.State

func (p *Producers) state() *producerstate.State { return (*producerstate.State)(p) }

// Len is the number of producers that are remembered.
func (p *Producers) Len() int { return p.state().Len() }

// Check reports whether a leader may append a batch with this header. For a duplicate, info has the original offsets.
// An unknown producer may begin with any sequence number, because its state may have expired (KIP-360), so
// UNKNOWN_PRODUCER_ID is never needed.
func (p *Producers) Check(h batch.Header) (info AppendInfo, duplicate bool, err error) {
	b, duplicate, err := p.state().Check(h)
	if duplicate {
		info = duplicateOf(b)
	}
	return info, duplicate, err
}

// States returns all producers, ordered by id.
func (p *Producers) States() []ProducerState {
	states := make([]ProducerState, 0, p.Len())
	for _, s := range p.state().States() {
		states = append(states, ProducerState(s))
	}
	return states
}

// Evict drops all but the keep producers that appended last, and returns how many it dropped. Like an expired
// producer, an evicted one may continue with any sequence number. A producer with an open transaction always stays.
func (p *Producers) Evict(keep int) int { return p.state().Evict(keep) }

// ExpireBefore drops the producers that last appended before the given time and have no open transaction.
//
// That time is by Config.WallMillis, so a producer of old records keeps its state. Kafka's snapshot format has no field
// for it, so the idle period restarts when the state is reloaded.
func (p *Producers) ExpireBefore(ms int64) { p.state().ExpireBefore(ms) }

// OpenTransactions returns the number of open transactions.
func (p *Producers) OpenTransactions() int { return p.state().OpenTransactions() }

// InTransaction reports whether a batch continues an open transaction. It returns ErrProducerFenced for an old epoch.
func (p *Producers) InTransaction(h batch.Header) (bool, error) { return p.state().InTransaction(h) }

// MarkedSince reports whether a marker at or above an offset may have ended a batch's transaction. The offset was the
// log's end at some time since the last truncation.
func (p *Producers) MarkedSince(h batch.Header, offset ident.Offset) bool {
	return p.state().MarkedSince(h, offset)
}

// AbortMarkers returns a marker for each open transaction. They keep the producers' and coordinators' epochs, because a
// coordinator may use those again when its cluster has copied the markers back.
func (p *Producers) AbortMarkers() (markers []batch.Marker) { return p.state().AbortMarkers() }

// FirstOpenOffset returns the first offset of the oldest transaction that has no marker.
func (p *Producers) FirstOpenOffset() (ident.Offset, bool) { return p.state().FirstOpenOffset() }

// HasOpenTransaction reports whether a producer has records without a marker.
func (p *Producers) HasOpenTransaction(producerID int64) bool {
	return p.state().HasOpenTransaction(producerID)
}

// Producers is the state of the idempotent producers. It belongs to the log's owner.
func (l *Log) Producers() *Producers { return (*Producers)(l.producers) }

// ChecksSequence reports whether the log knows the sequence number that must precede a batch of an idempotent producer.
// If not, it appends the batch whatever its sequence number. It belongs to the log's owner.
func (l *Log) ChecksSequence(h batch.Header) bool { return l.producers.ChecksSequence(h, &l.replayer) }
