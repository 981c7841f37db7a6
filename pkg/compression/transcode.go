package compression

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/highwater-io/highwater/pkg/buffer"
)

// Transcoding describes a change of codec for an input that has already been read without error.
type Transcoding struct {
	From, To Codec
	// Level is Kafka's compression level for To; 0 selects the default.
	Level int
	// PlainBytes is the decompressed size of the input.
	PlainBytes int64
	// Prefix is copied to the start of the output.
	Prefix []byte
	// MaxBytes is max.message.bytes, the limit on the output with its prefix; 0 means no limit.
	MaxBytes int
}

// Output is the result of a Transcoding. It is charged to the Job's memory until it is released.
type Output struct {
	buffer   *buffer.Buffer
	job      *Job
	reserved reservation
}

// Bytes returns the prefix and the encoded stream. They are valid until Release.
func (o *Output) Bytes() []byte { return o.buffer.B }

// Release frees the output. It must be called once, before the Job reads another batch.
func (o *Output) Release() {
	o.buffer.Release()
	o.job.release(o.reserved)
}

// Apply streams input into the new codec, waiting for resources if necessary. Snappy gets the framing that Kafka writes.
// job may be nil. The error for an output above a limit wraps ErrTooLarge.
func (t Transcoding) Apply(input []byte, job *Job) (*Output, error) {
	if err := job.Err(); err != nil {
		return nil, err
	}
	decoding, err := planFor(t.From, input, false)
	if err != nil {
		return nil, err
	}
	encoder := encodingFor(t.To, t.Level).within(job.transcodingBytes(0))
	decoderBytes := decoding.decoder + bufferBytes(decoding.chunk)
	limit, remedy := t.outputLimit(job.transcodingBytes(decoderBytes + encoder.memoryBytes()))
	job.count(len(input), int(t.PlainBytes))
	// One reservation covers everything: a Job that held memory while it waited for more could deadlock.
	reserved, err := job.reserve(decoderBytes, encoder.memoryBytes()+bufferBytes(limit), job.needsSlot(0))
	if err != nil {
		return nil, err
	}
	out := &Output{buffer: buffer.Get(int(limit)), job: job, reserved: reserved}
	encoded, err := t.stream(append(out.buffer.B, t.Prefix...), int(limit), input, encoder, job)
	if err != nil {
		out.Release()
		if errors.Is(err, ErrTooLarge) {
			err = fmt.Errorf("%w: with the topic's compression.type it exceeds %d bytes; %s", ErrTooLarge, limit, remedy)
		}
		return nil, err
	}
	out.buffer.B, out.reserved = encoded, job.shrink(reserved, bufferBytes(limit))
	return out, nil
}

// outputLimit returns the room for the output, and the remedy if that is too little.
func (t Transcoding) outputLimit(memory int64) (limit int64, remedy string) {
	// Snappy expands incompressible input the most, by up to 1/6.
	limit = int64(len(t.Prefix)) + t.PlainBytes + t.PlainBytes/5 + 256
	if t.MaxBytes > 0 {
		limit = min(limit, int64(t.MaxBytes))
	}
	if memory < limit {
		return memory, "use smaller batches or that codec in the producer, or raise the node's memory limit"
	}
	return limit, "use smaller batches or raise max.message.bytes"
}

func (t Transcoding) stream(dst []byte, limit int, input []byte, e encoding, job *Job) ([]byte, error) {
	var r Reader
	defer r.Close()
	if err := r.Open(t.From, input, Options{}); err != nil { // without the Job, which has paid for the decoder
		return nil, err
	}
	w, err := newWriter(dst, limit, e, true)
	if err != nil {
		return nil, err
	}
	for {
		chunk, err := r.Next()
		if errors.Is(err, io.EOF) {
			return w.Finish()
		} else if err != nil {
			return nil, err
		}
		// High levels are slow enough for one batch to outlast the Job.
		for piece := range slices.Chunk(chunk, chunkBytes) {
			if err := job.Err(); err != nil {
				return nil, err
			}
			if _, err := w.pending.Write(piece); err != nil {
				return nil, err
			}
		}
	}
}
