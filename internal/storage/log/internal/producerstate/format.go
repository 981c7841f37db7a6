package producerstate

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"
	"maps"
	"math"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// A producer snapshot, "<offset>.snapshot", has the state before that offset in Kafka's format: the version, a checksum
// of the rest, the number of entries, and the entries.
//
// An entry describes one batch, and Kafka writes only a producer's last. But a client can retry its earlier batches
// after tiering or retention has removed them from the log. A producer with several batches therefore has a run of
// entries: the last batch, the earlier ones in order, and the last batch again. Readers that expect one entry for each
// producer keep either the first or the last of a run, so Kafka and earlier releases load the right state.
//
// If an open transaction does not end with its producer's last batch, the run also has an entry with the transaction's last
// offset. Its sequence number is -1, so earlier releases take it for no batch.
const (
	snapshotVersion = 1
	headerBytes     = 2 + 4 + 4
	entryBytes      = 8 + 2 + 4 + 8 + 4 + 8 + 4 + 8

	// maxProducerHistories limits the producers whose earlier batches a snapshot has. They add at most 460 KiB.
	maxProducerHistories = 2048
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// producerEntry is encoded data that begins with an entry.
type producerEntry []byte

func (e producerEntry) int32At(pos int) int32 { return int32(binary.BigEndian.Uint32(e[pos:])) }
func (e producerEntry) int64At(pos int) int64 { return int64(binary.BigEndian.Uint64(e[pos:])) }

func (e producerEntry) id() int64                { return e.int64At(0) }
func (e producerEntry) epoch() int16             { return int16(binary.BigEndian.Uint16(e[8:])) }
func (e producerEntry) lastSequence() int32      { return e.int32At(10) }
func (e producerEntry) lastOffset() ident.Offset { return ident.Offset(e.int64At(14)) }
func (e producerEntry) offsetDelta() int32       { return e.int32At(22) }
func (e producerEntry) timestamp() int64         { return e.int64At(26) }
func (e producerEntry) coordinatorEpoch() int32  { return e.int32At(34) }
func (e producerEntry) txnFirst() ident.Offset   { return ident.Offset(e.int64At(38)) }

// batch returns false for a producer that is known only by a marker.
func (e producerEntry) batch() (Batch, bool) {
	sequence, last, delta := e.lastSequence(), e.lastOffset(), e.offsetDelta()
	b := Batch{(sequence - delta) & math.MaxInt32, sequence, last - ident.Offset(delta), last, e.timestamp()}
	return b, sequence >= 0 && delta >= 0 && ident.Offset(delta) <= last
}

func (s *producer) appendEntry(out []byte, b Batch) []byte {
	be := binary.BigEndian
	out = be.AppendUint64(out, uint64(s.id))
	out = be.AppendUint16(out, uint16(s.epoch))
	out = be.AppendUint32(out, uint32(b.LastSequence))
	out = be.AppendUint64(out, uint64(b.Last))
	out = be.AppendUint32(out, uint32(min(b.Last-b.First, math.MaxInt32)))
	out = be.AppendUint64(out, uint64(b.Timestamp))
	out = be.AppendUint32(out, uint32(s.coordinatorEpoch))
	return be.AppendUint64(out, uint64(s.txnFirst))
}

// Encode returns a snapshot of the state.
func (p *State) Encode() []byte {
	historyFrom, histories := p.recentHistories()
	out := make([]byte, headerBytes, headerBytes+(p.Len()+histories*KeptBatches)*entryBytes)
	for _, id := range slices.Sorted(maps.Keys(p.byID)) {
		s := p.byID[id]
		last := s.last()
		out = s.appendEntry(out, last)
		single := len(out)
		if s.n > 1 && last.Last >= historyFrom {
			for _, b := range s.batches[:s.n-1] {
				// Kafka skips each entry that has expired by its timestamp. An earlier batch must not outlive the last one.
				b.Timestamp = min(b.Timestamp, last.Timestamp)
				out = s.appendEntry(out, b)
			}
		}
		if s.txnFirst >= 0 && s.txnLast != last.Last {
			out = s.appendEntry(out, Batch{LastSequence: -1, First: s.txnLast, Last: s.txnLast, Timestamp: last.Timestamp})
		}
		if len(out) > single {
			out = s.appendEntry(out, last)
		}
	}
	return finishSnapshot(out)
}

// recentHistories selects the producers whose earlier batches are stored: those whose last batch ends at or after from.
func (p *State) recentHistories() (from ident.Offset, count int) {
	var ends []ident.Offset
	for _, s := range p.byID {
		if s.n > 1 {
			ends = append(ends, s.last().Last)
		}
	}
	if len(ends) <= maxProducerHistories {
		return 0, len(ends)
	}
	slices.Sort(ends)
	return ends[len(ends)-maxProducerHistories], maxProducerHistories
}

// finishSnapshot fills in the header.
func finishSnapshot(data []byte) []byte {
	be := binary.BigEndian
	be.PutUint16(data, snapshotVersion)
	be.PutUint32(data[6:], uint32((len(data)-headerBytes)/entryBytes))
	be.PutUint32(data[2:], crc32.Checksum(data[6:], castagnoli))
	return data
}

func checkSnapshot(data []byte) error {
	be := binary.BigEndian
	if len(data) < headerBytes {
		return fmt.Errorf("%d bytes", len(data))
	}
	if v := be.Uint16(data); v != snapshotVersion {
		return fmt.Errorf("version %d, only %d is known", v, snapshotVersion)
	}
	if got, want := crc32.Checksum(data[6:], castagnoli), be.Uint32(data[2:]); got != want {
		return fmt.Errorf("checksum is %08x, file has %08x", got, want)
	}
	if n, size := int64(be.Uint32(data[6:])), int64(len(data)-headerBytes); n*entryBytes != size {
		return fmt.Errorf("%d entries in %d bytes", n, size)
	}
	return nil
}

// producerRuns yields each producer's entries in a checked snapshot.
func producerRuns(data []byte) iter.Seq[producerEntry] {
	return func(yield func(producerEntry) bool) {
		for rest := producerEntry(data[headerBytes:]); len(rest) > 0; {
			end := entryBytes
			for end < len(rest) && rest[end:].id() == rest.id() {
				end += entryBytes
			}
			if !yield(rest[:end]) {
				return
			}
			rest = rest[end:]
		}
	}
}

func (p *State) decode(data []byte) error {
	if err := checkSnapshot(data); err != nil {
		return err
	}
	for run := range producerRuns(data) {
		if p.byID[run.id()] != nil {
			continue
		}
		s := decodeProducer(run)
		if p.wall != nil {
			s.seenMs = p.wall()
		}
		if s.txnFirst >= 0 {
			p.transactions.begin(s)
		}
		p.insert(s)
	}
	return nil
}

func decodeProducer(run producerEntry) *producer {
	s := &producer{
		id: run.id(), epoch: run.epoch(), lastTimestamp: run.timestamp(),
		coordinatorEpoch: run.coordinatorEpoch(), txnFirst: run.txnFirst(), lastMarker: -1,
	}
	last, known := run.batch()
	if s.txnLast = -1; known {
		s.txnLast = last.Last
	}
	for entry := range slices.Chunk(run, entryBytes) {
		if earlier, ok := entry.batch(); ok && known && earlier.Last < last.First {
			s.remember(earlier)
		} else if !ok && entry.lastOffset() >= 0 {
			s.txnLast = entry.lastOffset()
		}
	}
	if known {
		s.remember(last)
	}
	return s
}

// TrimSnapshot shortens a checked snapshot to at most maxBytes. It keeps one entry for each open transaction, and
// then as much as fits of the producers that wrote last.
func TrimSnapshot(data []byte, maxBytes int) []byte {
	if len(data) <= maxBytes {
		return data
	}
	runs := slices.SortedFunc(producerRuns(data), func(a, b producerEntry) int {
		return cmp.Compare(b.lastOffset(), a.lastOffset())
	})
	reserved := 0
	for _, run := range runs {
		if run.txnFirst() >= 0 {
			reserved += entryBytes
		}
	}
	out := make([]byte, headerBytes, maxBytes)
	for _, run := range runs {
		if run.txnFirst() >= 0 {
			reserved -= entryBytes
		}
		if room := maxBytes - len(out) - reserved; len(run) <= room {
			out = append(out, run...)
		} else if entryBytes <= room {
			out = append(out, run[:entryBytes]...)
		}
	}
	return finishSnapshot(out)
}

// EncodeOpen returns a snapshot that has only open transactions, and no sequence numbers.
func EncodeOpen(open []Description) []byte {
	out := make([]byte, headerBytes)
	for _, t := range open {
		s := producer{id: t.ID, epoch: t.Epoch, coordinatorEpoch: -1, txnFirst: t.TransactionStart}
		out = s.appendEntry(out, s.last())
	}
	return finishSnapshot(out)
}
