package compression

import (
	"bufio"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

const (
	// encoderWindowBytes is the zstd window of Kafka's default level.
	encoderWindowBytes = 2 << 20
	// encoderBytes covers the largest encoder at a default level, which is zstd's.
	encoderBytes = 3 * encoderWindowBytes
)

// writers maps an encoding to its *sync.Pool.
var writers sync.Map

// Writer compresses a stream into a byte slice of limited size.
type Writer struct {
	pool    *sync.Pool
	out     output
	encoder io.WriteCloser
	pending *bufio.Writer
}

// NewWriter returns a Writer that appends to dst and fails with ErrTooLarge if dst would exceed limit bytes. xerial
// selects the framing of Snappy. The caller must call Finish.
func NewWriter(dst []byte, limit int, codec Codec, xerial bool) (*Writer, error) {
	return newWriter(dst, limit, encodingFor(codec, 0), xerial)
}

func newWriter(dst []byte, limit int, e encoding, xerial bool) (*Writer, error) {
	if e.codec > Zstd {
		return nil, fmt.Errorf("unknown codec %d", e.codec)
	}
	entry, ok := writers.Load(e)
	if !ok {
		entry, _ = writers.LoadOrStore(e, new(sync.Pool))
	}
	pool := entry.(*sync.Pool)
	w, ok := pool.Get().(*Writer)
	if !ok {
		w = &Writer{pool: pool, pending: bufio.NewWriterSize(nil, xerialBlockBytes)}
		var err error
		if w.encoder, err = newEncoder(e, &w.out); err != nil {
			return nil, err
		}
	}
	w.out = output{dst, limit}
	switch e := w.encoder.(type) {
	case *snappyEncoder:
		e.reset(&w.out, xerial)
	case interface{ Reset(io.Writer) }:
		e.Reset(&w.out)
	}
	w.pending.Reset(w.encoder)
	return w, nil
}

func newEncoder(e encoding, out *output) (io.WriteCloser, error) {
	switch e.codec {
	case Gzip:
		return gzip.NewWriterLevel(out, e.effort)
	case Snappy:
		return new(snappyEncoder), nil
	case LZ4:
		w := lz4.NewWriter(out)
		return w, w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.CompressionLevelOption(lz4.CompressionLevel(e.effort)))
	case Zstd:
		return zstd.NewWriter(out, zstd.WithEncoderLevel(zstd.EncoderLevel(e.effort)),
			zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true), zstd.WithWindowSize(encoderWindowBytes))
	}
	return out, nil
}

// Append adds p to the stream. Finish reports errors.
func (w *Writer) Append(p []byte) { _, _ = w.pending.Write(p) }

// Finish ends the stream and returns the extended slice. The Writer must not be used afterward.
func (w *Writer) Finish() ([]byte, error) {
	if err := w.pending.Flush(); err != nil {
		return nil, err
	}
	if err := w.encoder.Close(); err != nil {
		return nil, err
	}
	dst := w.out.bytes
	w.out = output{}
	w.pool.Put(w)
	return dst, nil
}

type output struct {
	bytes []byte
	limit int
}

func (o *output) check(more int) error {
	if len(o.bytes)+more > o.limit {
		return fmt.Errorf("%w: it exceeds %d bytes when re-encoded; use smaller batches", ErrTooLarge, o.limit)
	}
	return nil
}

func (o *output) Write(p []byte) (int, error) {
	if err := o.check(len(p)); err != nil {
		return 0, err
	}
	o.bytes = append(o.bytes, p...)
	return len(p), nil
}

func (o *output) Close() error { return nil }
