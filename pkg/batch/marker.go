package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
)

var (
	// ErrStaleMarker reports a marker that belongs to an earlier transaction of its producer. Kafka:
	// INVALID_PRODUCER_EPOCH (47).
	ErrStaleMarker = errors.New("transaction marker has a stale producer epoch")
	// ErrCoordinatorFenced reports a marker from a coordinator that has been replaced. Kafka:
	// TRANSACTION_COORDINATOR_FENCED (52).
	ErrCoordinatorFenced = errors.New("transaction marker has a stale coordinator epoch")
)

// Marker ends a producer's transaction in one partition (KIP-98).
type Marker struct {
	ProducerID       int64
	ProducerEpoch    int16
	CoordinatorEpoch int32
	Commit           bool
	// RaisesEpoch is set if the transaction's records have a lower epoch than the marker (KIP-890). It is not stored.
	RaisesEpoch bool
}

// markerValueBytes covers a version and the coordinator epoch.
const markerValueBytes = 6

// Batch returns the marker as a control batch at offset 0.
func (m Marker) Batch(timestampMs int64) []byte {
	kind := Abort
	if m.Commit {
		kind = Commit
	}
	value := binary.BigEndian.AppendUint32([]byte{0, 0}, uint32(m.CoordinatorEpoch))
	return NewBuilder(0, 0, timestampMs).Producer(m.ProducerID, m.ProducerEpoch, -1).Transactional().AppendControl(kind, value).Build()
}

// ParseMarker verifies and decodes a control batch. ok is false if the batch has another type, or if Kafka's cleaner has
// emptied it. Errors wrap ErrCorrupt.
func ParseMarker(raw []byte, h Header) (m Marker, ok bool, err error) {
	if err := VerifyCRC(raw, h); err != nil {
		return m, false, err
	}
	for r, err := range Records(raw) {
		if err != nil {
			return m, false, err
		}
		kind, err := ParseControlType(r.Key)
		if err != nil {
			return m, false, err
		}
		if kind != Abort && kind != Commit {
			continue
		}
		m = Marker{ProducerID: h.ProducerID, ProducerEpoch: h.ProducerEpoch, CoordinatorEpoch: -1, Commit: kind == Commit}
		if len(r.Value) >= markerValueBytes {
			m.CoordinatorEpoch = int32(binary.BigEndian.Uint32(r.Value[2:]))
		}
		return m, true, nil
	}
	return m, false, nil
}

// Check returns ErrStaleMarker or ErrCoordinatorFenced unless a leader may append the marker. The arguments are the highest
// epochs that the partition has seen for the producer, and whether it has an open transaction there.
//
// A coordinator repeats a marker whose response it has lost. The repetition is accepted (KAFKA-19999), unless it would end
// the next transaction. Only a marker that raises the epoch lets the leader detect that.
func (m Marker) Check(producerEpoch int16, coordinatorEpoch int32, open bool) error {
	switch {
	case m.ProducerEpoch < producerEpoch, m.ProducerEpoch == producerEpoch && m.RaisesEpoch && open:
		return fmt.Errorf("%w: producer %d is at epoch %d, the marker at %d", ErrStaleMarker, m.ProducerID, producerEpoch, m.ProducerEpoch)
	case m.CoordinatorEpoch < coordinatorEpoch:
		return fmt.Errorf("%w: producer %d has had a marker of epoch %d, this one has %d", ErrCoordinatorFenced, m.ProducerID, coordinatorEpoch, m.CoordinatorEpoch)
	}
	return nil
}
