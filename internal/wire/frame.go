package wire

import (
	"io"

	"github.com/highwater-io/highwater/pkg/buffer"
)

// Bounds on what is reserved before the bytes are there. Pooled responses are routinely large, and growing their buffers
// would copy most of their bytes again.
const (
	readStep       = 1 << 20
	pooledReadStep = 16 << 20
)

// readFrame reads a response of size bytes, into a buffer that the caller releases if it is pooled. The buffer grows
// with the bytes that have arrived.
func readFrame(in io.Reader, size int, pooled bool) (*buffer.Buffer, error) {
	lend, step := buffer.New, readStep
	if pooled {
		lend, step = buffer.Get, pooledReadStep
	}
	frame := lend(min(size, step))
	for len(frame.B) < size {
		if len(frame.B) == cap(frame.B) {
			grown := lend(min(size, 2*cap(frame.B)))
			grown.B = append(grown.B, frame.B...)
			frame.Release()
			frame = grown
		}
		at := len(frame.B)
		frame.B = frame.B[:min(cap(frame.B), size, at+step)]
		if _, err := io.ReadFull(in, frame.B[at:]); err != nil {
			frame.Release()
			return nil, err
		}
	}
	return frame, nil
}
