package compression

import (
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// The frame format is specified in RFC 8878.
const (
	zstdBlockBytes       = 128 << 10
	zstdBlockHeaderBytes = 3
	zstdChecksumBytes    = 4
	zstdRLEBlock         = 1
	zstdCompressedBlock  = 2

	// zstdDecoderBytes covers entropy tables, literals and the input block.
	zstdDecoderBytes = 3 * zstdBlockBytes
	// zstdOverrunBytes is the room that the decoder's fast copies need after the output.
	zstdOverrunBytes = 64
)

// zstdDecoders is indexed by window size, because a decoder keeps the largest window that it has used.
var zstdDecoders [maxPooledLog2 + 1]sync.Pool

// planZstd chooses the cheaper of streaming through the window and decoding in one step. Streaming compressors
// declare the window of their level, up to 128 MiB, however small the batch is.
func planZstd(input []byte) (plan, error) {
	var window, output int64
	for len(input) > 0 {
		var h zstd.Header
		rest, err := h.DecodeAndStrip(input)
		if err != nil {
			return plan{}, err
		}
		if h.FrameContentSize > MaxBytes {
			return plan{}, ErrOverMaxBytes
		}
		length, bound := int64(h.SkippableSize), int64(0)
		if !h.Skippable {
			length, bound = measureZstdBlocks(rest)
		}
		if h.HasCheckSum {
			length += zstdChecksumBytes
		}
		if length > int64(len(rest)) {
			return plan{}, io.ErrUnexpectedEOF
		}
		if h.HasFCS {
			bound = int64(h.FrameContentSize) // enforced by the decoder
		}
		if h.SingleSegment {
			h.WindowSize = h.FrameContentSize
		}
		input, window, output = rest[length:], max(window, int64(h.WindowSize), zstd.MinWindowSize), output+bound
	}
	if output <= min(window, MaxBytes) {
		return plan{decoder: zstdDecoderBytes, chunk: output + zstdOverrunBytes, output: output}, nil
	}
	return plan{decoder: zstdDecoderBytes + bufferBytes(window) + 2*zstdBlockBytes, chunk: chunkBytes, output: output, window: window}, nil
}

// measureZstdBlocks returns the encoded length of a frame's blocks, which exceeds len(blocks) if they are truncated,
// and an upper bound on their output.
func measureZstdBlocks(blocks []byte) (length, output int64) {
	for last := false; !last; {
		if length += zstdBlockHeaderBytes; length > int64(len(blocks)) {
			break
		}
		b := blocks[length-zstdBlockHeaderBytes:]
		header := int64(b[0]) | int64(b[1])<<8 | int64(b[2])<<16
		last = header&1 == 1
		switch size := header >> 3; header >> 1 & 3 {
		case zstdRLEBlock:
			length, output = length+1, output+size
		case zstdCompressedBlock:
			length, output = length+size, output+zstdBlockBytes
		default:
			length, output = length+size, output+size
		}
	}
	return length, output
}

// decodeZstd decodes input into the capacity of dst.
func decodeZstd(dst, input []byte) ([]byte, error) {
	d, err := getZstdDecoder(0)
	if err != nil {
		return nil, err
	}
	defer putZstdDecoder(d, 0)
	return d.DecodeAll(input, dst[:0])
}

func getZstdDecoder(window int64) (*zstd.Decoder, error) {
	if class := ceilLog2(window); class < len(zstdDecoders) {
		if d, ok := zstdDecoders[class].Get().(*zstd.Decoder); ok {
			return d, nil
		}
	}
	// With a concurrency of 1 a decoder starts no goroutine and needs no Close.
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(MaxBytes), zstd.WithDecodeAllCapLimit(true))
}

func putZstdDecoder(d *zstd.Decoder, window int64) {
	if class := ceilLog2(window); class < len(zstdDecoders) && d.Reset(nil) == nil {
		zstdDecoders[class].Put(d)
	}
}
