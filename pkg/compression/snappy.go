package compression

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/snappy"
)

// Clients send snappy either as one raw block or in the framing of xerial's snappy-java: a header, then blocks that
// are each preceded by their length.
const (
	xerialMagic      = "\x82SNAPPY\x00"
	xerialHeader     = xerialMagic + "\x00\x00\x00\x01\x00\x00\x00\x01" // version and oldest compatible version
	xerialBlockBytes = 32 << 10

	// maxSnappyRatio exceeds what the format can achieve. It stops a false length from reserving memory.
	maxSnappyRatio = 64
)

// IsXerial reports whether snappy input uses snappy-java's framing.
func IsXerial(input []byte) bool {
	return len(input) >= len(xerialHeader) && bytes.HasPrefix(input, []byte(xerialMagic))
}

// planSnappy accounts for the largest block. A block can refer back to any of its bytes, so it is decoded in one step.
func planSnappy(input []byte) (plan, error) {
	var p plan
	xerial := IsXerial(input)
	if xerial {
		input = input[len(xerialHeader):]
	}
	for len(input) > 0 {
		block, rest, err := cutSnappyBlock(input, xerial)
		if err != nil {
			return p, err
		}
		n, err := snappy.DecodedLen(block)
		if err != nil {
			return p, err
		}
		if n > maxSnappyRatio*len(block) {
			return p, fmt.Errorf("a block of %d bytes declares %d bytes of output", len(block), n)
		}
		input, p.chunk, p.output = rest, max(p.chunk, int64(n)), p.output+int64(n)
	}
	if p.output > MaxBytes {
		return p, ErrOverMaxBytes
	}
	return p, nil
}

func cutSnappyBlock(input []byte, xerial bool) (block, rest []byte, err error) {
	if !xerial {
		return input, nil, nil
	}
	if len(input) >= 4 {
		if end := 4 + int64(binary.BigEndian.Uint32(input)); end <= int64(len(input)) {
			return input[4:end], input[end:], nil
		}
	}
	return nil, nil, io.ErrUnexpectedEOF
}

func (r *Reader) decodeSnappy() ([]byte, error) {
	block, rest, err := cutSnappyBlock(r.rest, IsXerial(r.input))
	if err != nil {
		return nil, err
	}
	r.rest = rest
	dst := r.chunk.B[:r.plan.chunk]
	if r.options.Strict {
		return snappy.DecodeStrict(dst, block)
	}
	return s2.Decode(dst, block)
}

// snappyEncoder encodes in blocks of 32 KiB. Raw output is the total length followed by the elements of all
// blocks, which is valid because back references are relative.
type snappyEncoder struct {
	out    *output
	xerial bool
	start  int
	total  uint64
	block  []byte
}

func (e *snappyEncoder) reset(out *output, xerial bool) {
	*e = snappyEncoder{out: out, xerial: xerial, start: len(out.bytes), block: e.block}
	if xerial {
		out.bytes = append(out.bytes, xerialHeader...)
	}
}

func (e *snappyEncoder) Write(p []byte) (int, error) {
	for plain := range slices.Chunk(p, xerialBlockBytes) {
		e.block = s2.EncodeSnappy(e.block[:cap(e.block)], plain)
		e.total += uint64(len(plain))
		skip := 0
		if e.xerial {
			e.out.bytes = binary.BigEndian.AppendUint32(e.out.bytes, uint32(len(e.block)))
		} else {
			_, skip = binary.Uvarint(e.block)
		}
		if _, err := e.out.Write(e.block[skip:]); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

func (e *snappyEncoder) Close() error {
	if !e.xerial {
		e.out.bytes = slices.Insert(e.out.bytes, e.start, binary.AppendUvarint(e.block[:0], e.total)...)
	}
	return e.out.check(0)
}
