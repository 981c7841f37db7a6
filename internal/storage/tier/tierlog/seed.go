package tierlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// These limits keep a seed within the 1 MiB that a follower fetches of one partition.
const (
	// MaxEpochs limits the leader epochs that are remembered of uploaded records.
	MaxEpochs        = 10_000
	maxProducerBytes = 768 << 10
)

const (
	seedVersion     = 0
	seedHeaderBytes = 4 + 2 + 8 + 8 + 4
	epochBytes      = 4 + 8
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Seed is what a replica needs to continue a log at Offset without the records from Start up to there.
type Seed struct {
	Start, Offset ident.Offset
	Epochs        []epoch.Entry
	// Producers is a producer snapshot in Kafka's format, or empty.
	Producers []byte
}

// Encode returns the CRC-32C of the rest, the version, the 2 offsets, the number of epochs, the epochs and the producers. A
// leader sends this to a follower, and CheckpointFile has the same format.
func (s Seed) Encode() []byte {
	be := binary.BigEndian
	out := be.AppendUint16(make([]byte, 4, seedHeaderBytes+len(s.Epochs)*epochBytes+len(s.Producers)), seedVersion)
	out = be.AppendUint64(be.AppendUint64(out, uint64(s.Start)), uint64(s.Offset))
	out = be.AppendUint32(out, uint32(len(s.Epochs)))
	for _, e := range s.Epochs {
		out = be.AppendUint64(be.AppendUint32(out, uint32(e.Epoch)), uint64(e.Start))
	}
	out = append(out, s.Producers...)
	be.PutUint32(out, crc32.Checksum(out[4:], castagnoli))
	return out
}

// ParseSeed decodes the result of Encode. The seed's Producers refer to data.
func ParseSeed(data []byte) (Seed, error) {
	be := binary.BigEndian
	if len(data) < seedHeaderBytes || be.Uint32(data) != crc32.Checksum(data[4:], castagnoli) {
		return Seed{}, errors.New("wrong checksum")
	}
	s := Seed{Start: ident.Offset(be.Uint64(data[6:])), Offset: ident.Offset(be.Uint64(data[14:]))}
	version, epochs, rest := be.Uint16(data[4:]), be.Uint32(data[22:]), data[seedHeaderBytes:]
	if version != seedVersion || epochs > MaxEpochs || len(rest) < int(epochs)*epochBytes || s.Start < 0 || s.Offset < s.Start && s.Offset != ident.UnknownOffset {
		return Seed{}, fmt.Errorf("invalid header: version %d, offsets %d to %d, %d epochs", version, s.Start, s.Offset, epochs)
	}
	for range epochs {
		s.Epochs = append(s.Epochs, epoch.Entry{Epoch: ident.Epoch(be.Uint32(rest)), Start: ident.Offset(be.Uint64(rest[4:]))})
		rest = rest[epochBytes:]
	}
	s.Producers = rest
	_, err := epoch.New(s.Epochs)
	return s, err
}
