package compression

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/highwater-io/highwater/pkg/buffer"
)

// Codec is a compression type, numbered as in the attributes of a batch.
type Codec uint8

// The codecs of Kafka's record format.
const (
	None Codec = iota
	Gzip
	Snappy
	LZ4
	Zstd
)

// MaxBytes is the limit on the decompressed size of one batch.
const MaxBytes = 128 << 20

const (
	chunkBytes       = 64 << 10
	gzipDecoderBytes = 64 << 10
)

// ErrOverMaxBytes is the ErrTooLarge that does not depend on the memory limit.
var ErrOverMaxBytes = fmt.Errorf("%w: it decompresses to more than %d bytes; use smaller batches", ErrTooLarge, MaxBytes)

var (
	gzipDecoders = sync.Pool{New: func() any { return new(gzip.Reader) }}
	lz4Decoders  = sync.Pool{New: func() any { return lz4.NewReader(nil) }}
)

// Options configure a Reader.
type Options struct {
	// Job is charged for the work. It may be nil.
	Job *Job
	// Strict rejects format extensions that the Go libraries decode but Kafka's Java client does not.
	Strict bool
	// Recompress also reserves the memory of a Writer, which may be used until the Reader is closed.
	Recompress bool
}

// plan is what the framing of a compressed input reveals about decoding it.
type plan struct {
	decoder int64 // bytes that the decoder allocates
	chunk   int64 // bytes of the output buffer
	output  int64 // upper bound on the decompressed size; 0 if unknown
	window  int64 // zstd: the window to stream through; 0 to decode in one step
}

// Reader decompresses one input in chunks. The zero value is closed. A Reader can be reopened, and must not be copied
// while it is open.
type Reader struct {
	codec    Codec
	input    []byte
	options  Options
	plan     plan
	reserved reservation

	rest   []byte // input that a block codec has not decoded yet
	source bytes.Reader
	stream io.Reader // decoder of source
	chunk  *buffer.Buffer
	output int64
}

// Open starts reading input, waiting for resources if necessary. Errors of Open and Next indicate malformed input
// unless IsLimit reports otherwise. The caller must call Close, also after an error.
func (r *Reader) Open(codec Codec, input []byte, options Options) (err error) {
	*r = Reader{codec: codec, input: input, rest: input, options: options}
	if codec == None {
		return nil
	}
	if err := options.Job.Err(); err != nil {
		return err
	}
	if r.plan, err = planFor(codec, input, options.Strict); err != nil {
		return err
	}
	options.Job.count(len(input), 0)
	return r.start(options.Job.needsSlot(r.plan.output))
}

func planFor(codec Codec, input []byte, strict bool) (plan, error) {
	switch codec {
	case None:
		return plan{}, nil
	case Gzip:
		return plan{decoder: gzipDecoderBytes, chunk: chunkBytes}, nil
	case Snappy:
		return planSnappy(input)
	case LZ4:
		return planLZ4(input, strict)
	case Zstd:
		return planZstd(input)
	}
	return plan{}, fmt.Errorf("unknown codec %d", codec)
}

func (r *Reader) start(slot bool) (err error) {
	var encoder int64
	if r.options.Recompress {
		encoder = encoderBytes
	}
	if r.reserved, err = r.options.Job.reserve(r.plan.decoder+bufferBytes(r.plan.chunk), encoder, slot); err != nil {
		return err
	}
	r.chunk, r.rest = buffer.Get(int(r.plan.chunk)), r.input
	r.source.Reset(r.input)
	switch {
	case r.codec == Gzip:
		d := gzipDecoders.Get().(*gzip.Reader)
		r.stream = d
		return d.Reset(&r.source)
	case r.codec == LZ4:
		d := lz4Decoders.Get().(*lz4.Reader)
		r.stream = d
		d.Reset(&r.source)
	case r.plan.window > 0:
		d, err := getZstdDecoder(r.plan.window)
		if err != nil {
			return err
		}
		r.stream = d
		return d.Reset(&r.source)
	case r.codec == Snappy && IsXerial(r.input):
		r.rest = r.input[len(xerialHeader):]
	}
	return nil
}

// Next returns the next chunk of output, which is not empty and is valid until the next call of Next or Close. At the
// end of the input, after checksums have been verified, it returns io.EOF.
func (r *Reader) Next() (chunk []byte, err error) {
	if r.stream != nil && !r.reserved.slot && r.options.Job.needsSlot(0) {
		if err := r.restartInSlot(); err != nil {
			return nil, err
		}
	}
	for len(chunk) == 0 {
		if chunk, err = r.decode(); err != nil {
			return nil, err
		}
	}
	if r.codec != None {
		r.options.Job.count(0, len(chunk))
		if r.output += int64(len(chunk)); r.output > MaxBytes {
			return nil, ErrOverMaxBytes
		}
	}
	return chunk, nil
}

// restartInSlot handles a stream whose framing did not reveal its size. Waiting for a slot with a live decoder would
// let the queue exhaust the memory pool, so the Reader drops the decoder and later repeats the little work done so far.
func (r *Reader) restartInSlot() error {
	r.stop()
	if err := r.start(true); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, r.stream, r.output)
	return err
}

func (r *Reader) decode() ([]byte, error) {
	input := r.rest
	switch {
	case len(input) == 0:
		return nil, io.EOF
	case r.stream != nil:
		n, err := r.stream.Read(r.chunk.B[:chunkBytes])
		if errors.Is(err, io.EOF) {
			r.rest, err = nil, nil
		}
		return r.chunk.B[:n], err
	case r.codec == Snappy:
		return r.decodeSnappy()
	}
	r.rest = nil
	if r.codec == Zstd {
		return decodeZstd(r.chunk.B, input)
	}
	return input, nil
}

// Close releases the Reader's resources.
func (r *Reader) Close() {
	r.stop()
	*r = Reader{}
}

func (r *Reader) stop() {
	switch d := r.stream.(type) {
	case *gzip.Reader:
		gzipDecoders.Put(d)
	case *lz4.Reader:
		d.Reset(nil)
		lz4Decoders.Put(d)
	case *zstd.Decoder:
		putZstdDecoder(d, r.plan.window)
	}
	if r.chunk != nil {
		r.chunk.Release()
	}
	r.options.Job.release(r.reserved)
	r.stream, r.chunk, r.reserved = nil, nil, reservation{}
}

// maxPooledLog2 is the size, as a power of 2, up to which buffers and zstd windows are reused.
const maxPooledLog2 = 24

func ceilLog2(n int64) int { return bits.Len64(uint64(max(n, 1) - 1)) }

// bufferBytes is the memory behind a buffer of n bytes: pooled sizes are rounded up to a power of 2.
func bufferBytes(n int64) int64 { return max(n, 4<<10, 1<<min(ceilLog2(n), maxPooledLog2)) }
