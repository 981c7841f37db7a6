package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire/admission"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/membudget"
)

// writeLoop writes answers in order until the connection is closed or, when it drains, until the last one.
func (c *conn) writeLoop() {
	out := newSender(c.net, c.server.cfg.IdleTimeout)
	out.buffers = c.server.cfg.Gate.Budget().SendBuffers
	out.progress = func() { c.account.Begin(admission.Sending) }
	for {
		select {
		case <-c.wake:
		case <-c.ctx.Done():
			return
		}
		if ended := c.writeReady(out); ended {
			return
		}
	}
}

// writeReady writes until no response is ready, and reports whether the connection has failed or drained.
func (c *conn) writeReady(out *sender) (ended bool) {
	c.mu.Lock()
	for {
		n, _ := c.readyResponses()
		if n == 0 || c.writing {
			ended = c.readerDone && len(c.queue) == 0 && !c.writing
			c.mu.Unlock()
			return ended
		}
		batch := c.takeBatch(n)
		c.mu.Unlock()
		if err := c.writeAll(out, batch); err != nil {
			c.close(ClosedWriteFailed, quietWrite(err))
			return true
		}
		c.mu.Lock()
		c.endBatch()
	}
}

// readyResponses counts the responses that can be written now, and their unsent bytes. The mutex is held.
func (c *conn) readyResponses() (n int, size int64) {
	for ; n < len(c.queue) && c.queue[n].ready; n++ {
		size += c.queue[n].unsent()
	}
	return n, size
}

// takeBatch gives the caller the first n responses, and the socket until endBatch. The mutex is held.
func (c *conn) takeBatch(n int) []*exchange {
	c.writing, c.batch = true, append(c.batch, c.queue[:n]...)
	c.queue = slices.Delete(c.queue, 0, n)
	c.headChanged()
	return c.batch
}

// endBatch frees the socket for the next batch. The mutex is held.
func (c *conn) endBatch() {
	clear(c.batch)
	c.writing, c.batch = false, c.batch[:0]
}

// writeAll writes the answers of a batch and releases them also when that fails.
func (c *conn) writeAll(out *sender, batch []*exchange) (err error) {
	if out.timeout = c.server.cfg.IdleTimeout; slices.ContainsFunc(batch, func(r *exchange) bool { return r.out.lent }) {
		out.timeout = min(out.timeout, lentTimeout)
	}
	for _, r := range batch {
		if err == nil && !r.out.silent {
			err = out.add(r.remainder())
		}
	}
	if err == nil {
		err = out.flush(false)
	}
	out.reset()
	c.account.End(admission.Sending)
	c.completeAll(batch, err == nil)
	if err != nil {
		return fmt.Errorf("write %d responses, the first to %s: %w", len(batch), kmsg.NameForKey(batch[0].key), err)
	}
	return nil
}

// completeAll releases responses and makes room for further requests.
func (c *conn) completeAll(batch []*exchange, written bool) {
	for _, r := range batch {
		size := r.out.size()
		r.out.release()
		<-c.slots
		if written {
			c.server.cfg.Metrics.RequestDone(r.key, r.version, r.requestBytes, size, time.Since(r.received))
		}
	}
}

// quietWrite drops the errors of a client that went away.
func quietWrite(err error) error {
	if errors.Is(err, net.ErrClosed) || errors.Is(err, context.Canceled) || isReset(err) {
		return nil
	}
	return err
}

func isReset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// Bounds of what a sender gathers before it writes.
const (
	maxGatherParts = 256
	maxGatherBytes = 256 << 10
)

// sender gathers small parts into one write and sends large file ranges by themselves.
type sender struct {
	net     net.Conn
	tcp     *net.TCPConn // nil when neither writev nor sendfile is there: TLS, pipes
	timeout time.Duration
	// buffers bounds the small file ranges that are copied although sendfile could send them.
	buffers *membudget.Quota
	// progress is called before each write.
	progress func()
	// yield is called after each step of a Background segment.
	yield func()

	parts    net.Buffers
	gather   int64
	scratch  []*buffer.Buffer
	reserved int64 // of buffers
	corked   bool

	// staging replaces parts and scratch when tcp is nil.
	staging     *buffer.Buffer
	stagingSize int
}

func newSender(nc net.Conn, timeout time.Duration) *sender {
	s := &sender{net: nc, timeout: timeout, buffers: membudget.NewQuota(math.MaxInt64), progress: func() {}, yield: yieldProcessor}
	s.tcp, _ = nc.(*net.TCPConn)
	return s
}

func (s *sender) add(prefix []byte, body *Response) error {
	if err := s.bytes(prefix); err != nil {
		return err
	}
	if body == nil {
		return nil
	}
	for _, part := range body.Segments {
		var err error
		switch {
		case part.File == nil:
			err = s.bytes(part.Bytes)
		case s.tcp == nil:
			err = s.stage(part)
		case part.osFile() != nil && (part.Length >= sendfileMin || !s.reserveCopy(part)):
			if err = s.flush(true); err == nil {
				err = s.sendFile(part)
			}
		default:
			err = s.fileBytes(part)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// reserveCopy reserves the buffer for a small file range until the next flush.
func (s *sender) reserveCopy(part Segment) bool {
	n := int64(buffer.Capacity(int(part.Length)))
	if !s.buffers.TryAcquire(n) {
		return false
	}
	s.reserved += n
	return true
}

// beginWrite gives the client the timeout to read what is written next.
func (s *sender) beginWrite() {
	s.progress()
	_ = s.net.SetWriteDeadline(time.Now().Add(s.timeout)) // fails only on a closed connection, which the write reports
}

func (s *sender) bytes(b []byte) error {
	if s.tcp == nil {
		return s.stage(Segment{Bytes: b})
	}
	for part := range slices.Chunk(b, maxGatherBytes) { // each part that the client reads counts as progress
		s.parts = append(s.parts, part)
		s.gather += int64(len(part))
		if len(s.parts) >= maxGatherParts || s.gather >= maxGatherBytes {
			if err := s.flush(true); err != nil {
				return err
			}
		}
	}
	return nil
}

// copyStep bounds the memory that a file range passes through.
const copyStep = 64 << 10

// fileBytes sends a file range through memory.
func (s *sender) fileBytes(part Segment) error {
	for at := int64(0); at < part.Length; {
		n := min(part.Length-at, copyStep)
		buf := buffer.Get(int(n))
		s.scratch = append(s.scratch, buf)
		buf.B = buf.B[:n]
		if err := part.ReadPart(buf.B, at); err != nil {
			return err
		}
		if err := s.bytes(buf.B); err != nil {
			return err
		}
		at += n
	}
	return nil
}

// flush writes what was gathered. more says that further bytes follow at once, so that a small head doesn't go
// out in a packet of its own.
func (s *sender) flush(more bool) error {
	if s.tcp == nil {
		defer s.reset()
		return s.writeStaged()
	}
	if more != s.corked {
		if more {
			setCork(s.tcp, true)
			s.corked = true
		} else {
			defer func() { setCork(s.tcp, false); s.corked = false }()
		}
	}
	s.beginWrite()
	if len(s.parts) == 0 {
		return nil
	}
	parts := s.parts // WriteTo consumes its receiver.
	_, err := parts.WriteTo(s.tcp)
	s.reset()
	return err
}

// reset forgets what was gathered and gives its memory back.
func (s *sender) reset() {
	clear(s.parts)
	s.parts, s.gather = s.parts[:0], 0
	for i, buf := range s.scratch {
		buf.Release()
		s.scratch[i] = nil
	}
	s.scratch = s.scratch[:0]
	if s.staging != nil {
		s.staging.Release()
		s.staging = nil
	}
	s.buffers.Release(s.reserved)
	s.reserved, s.stagingSize = 0, 0
}

// sendfileStep is how much must be taken by the client within one write time-out.
const sendfileStep = 4 << 20

func (s *sender) sendFile(part Segment) error {
	step := int64(sendfileStep)
	if part.Background {
		step = backgroundStep
	}
	for at := int64(0); at < part.Length; {
		n := min(part.Length-at, step)
		s.beginWrite()
		if err := sendFileRange(s.tcp, part, part.Offset+at, n); err != nil {
			if errors.Is(err, errShortFile) {
				err = io.ErrUnexpectedEOF
			}
			name := "a file"
			if named, ok := part.File.(interface{ Name() string }); ok {
				name = named.Name()
			}
			return fmt.Errorf("send %d bytes at %d of %s: %w", n, part.Offset+at, name, err)
		}
		at += n
		if part.Background {
			s.yield()
		}
	}
	return nil
}

// errShortFile says that a file ended inside of a promised range.
var errShortFile = errors.New("file is shorter than the range")
