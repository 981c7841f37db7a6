package compression

import (
	"encoding/binary"
	"errors"
)

// Constants of the LZ4 frame format.
const (
	lz4Magic            = 0x184d2204
	lz4HeaderBytes      = 7
	lz4LegacyBlockBytes = 8 << 20

	lz4Version1        = 0x40
	lz4Independent     = 0x20
	lz4BlockChecksum   = 0x10
	lz4ContentSize     = 0x08
	lz4ContentChecksum = 0x04
)

// planLZ4 accounts for the decoder's input and output block.
func planLZ4(input []byte, strict bool) (plan, error) {
	block, err := lz4BlockBytes(input)
	if err != nil {
		if strict {
			return plan{}, err
		}
		block = lz4LegacyBlockBytes // the largest that the decoder supports
	}
	return plan{decoder: 2 * block, chunk: chunkBytes}, nil
}

// lz4BlockBytes returns the block size of input, which must be what Kafka reads: one frame of independent blocks.
func lz4BlockBytes(input []byte) (int64, error) {
	if len(input) < lz4HeaderBytes || binary.LittleEndian.Uint32(input) != lz4Magic {
		return 0, errors.New("missing frame header")
	}
	flags, descriptor := input[4], input[5]
	if flags&^(lz4BlockChecksum|lz4ContentSize|lz4ContentChecksum) != lz4Version1|lz4Independent || descriptor&0xcf != 0x40 {
		return 0, errors.New("unsupported frame options; use independent blocks and no dictionary")
	}
	optional := func(flag byte, bytes int64) int64 {
		if flags&flag == 0 {
			return 0
		}
		return bytes
	}
	end := int64(len(input)) - optional(lz4ContentChecksum, 4)
	for pos := lz4HeaderBytes + optional(lz4ContentSize, 8); pos+4 <= end; {
		header := binary.LittleEndian.Uint32(input[pos:])
		if pos += 4; header == 0 && pos == end {
			return 1 << (8 + 2*(descriptor>>4)), nil
		}
		size := int64(header &^ (1 << 31))
		if size == 0 {
			break
		}
		pos += size + optional(lz4BlockChecksum, 4)
	}
	return 0, errors.New("the frame does not end where the batch ends")
}
