package batch

import (
	"encoding/binary"
	"fmt"

	"github.com/highwater-io/highwater/pkg/compression"
)

// Target is the compression in which a topic stores its batches. The zero value keeps the producer's codec.
type Target struct {
	// Enabled is set if batches in a codec other than Codec are recompressed.
	Enabled bool
	Codec   Compression
	// Level is Kafka's compression level of gzip, LZ4 or zstd. 0 selects the codec's default.
	Level int
}

// Recompress returns the batch in the codec of rules.Compression. The records and all header fields except the codec,
// length and checksum stay the same. As in Kafka, a batch that already has that codec is returned as it is, whatever its
// level. job may be nil.
//
// The caller must Release the result. An error wraps ErrTooLarge if the new batch exceeds rules.MaxBytes or the memory
// limit, or reports that job has ended.
func (v Validated) Recompress(rules Rules, job *compression.Job) (Validated, error) {
	h, target := v.header, rules.Compression
	if !target.Enabled || target.Codec == h.Compression() {
		return v, nil
	}
	if target.Codec > Zstd {
		return Validated{}, fmt.Errorf("%w %d", ErrCompression, target.Codec)
	}
	h.Attributes = h.Attributes&^attrCompression | int16(target.Codec)
	out, err := compression.Transcoding{
		From: compression.Codec(v.header.Compression()), To: compression.Codec(target.Codec), Level: target.Level,
		PlainBytes: v.plainBytes, Prefix: h.appendTo(make([]byte, 0, HeaderSize)), MaxBytes: rules.MaxBytes,
	}.Apply(v.bytes[HeaderSize:], job)
	if err != nil {
		return Validated{}, err
	}
	bytes := setLengthAndCRC(out.Bytes())
	h.Length, h.CRC = int32(len(bytes)-LogOverhead), binary.BigEndian.Uint32(bytes[posCRC:])
	return Validated{bytes: bytes, header: h, plainBytes: v.plainBytes, hasValue: v.hasValue, owned: out}, nil
}

// Release frees the memory of a batch that Recompress has encoded, which must not be used afterward. For any other batch
// it does nothing.
func (v Validated) Release() {
	if v.owned != nil {
		v.owned.Release()
	}
}
