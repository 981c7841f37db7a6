package wire

import (
	"net"
	"slices"

	"github.com/highwater-io/highwater/pkg/buffer"
)

// maxDirectBytes bounds the responses that Request.Flush writes itself. For larger ones, waking the writing goroutine is
// a small part of the cost.
const maxDirectBytes = sendfileMin

// HoldResponse keeps the response from waking the connection's writing goroutine. Call it immediately before
// responding, and Flush soon afterward: later responses wait too.
func (r *Request) HoldResponse() { r.held = true }

// Flush sends the responses that are ready on the request's connection. The caller writes small ones itself, as far as
// the socket has room, so it may wait for the disk but never for the client.
func (r *Request) Flush() {
	if r.conn != nil {
		r.conn.flush()
	}
}

func (c *conn) flush() {
	c.mu.Lock()
	if c.writing { // its owner checks the queue again
		c.mu.Unlock()
		return
	}
	n, size := c.readyResponses()
	if n == 0 {
		c.mu.Unlock()
		return
	}
	if !c.canWriteDirectly(size) {
		c.mu.Unlock()
		c.signal()
		return
	}
	batch := c.takeBatch(n)
	c.mu.Unlock()

	written, queued := c.writeWithoutWaiting(batch, size)
	done := 0
	for ; done < len(batch) && batch[done].unsent() <= written && !queued; done++ {
		written -= batch[done].unsent()
	}
	c.completeAll(batch[:done], true)
	for _, e := range batch[done:] {
		part := min(written, e.unsent())
		e.sent += part
		written -= part
	}
	c.returnBatch(batch[done:])
}

// canWriteDirectly reports whether flush may write size bytes. The mutex is held.
func (c *conn) canWriteDirectly(size int64) bool {
	if _, isTCP := c.socket.(*net.TCPConn); !isTCP {
		return false
	}
	if secured, isTLS := c.net.(*tlsConn); isTLS { // What the socket rejects stays queued, outside the listener's quota.
		return size <= int64(plaintextBytes(minStagingBytes)) && secured.queue.isEmpty()
	}
	return size <= maxDirectBytes
}

// writeWithoutWaiting returns how many of the batch's unsent bytes the connection has accepted. queued means that it has
// encrypted them, but that the socket has not accepted all. Errors are left to the writing goroutine, which meets them again.
func (c *conn) writeWithoutWaiting(batch []*exchange, size int64) (written int64, queued bool) {
	quota, capacity := c.server.cfg.Gate.Budget().SendBuffers, int64(buffer.Capacity(int(size)))
	if size == 0 || !quota.TryAcquire(capacity) {
		return 0, false
	}
	defer quota.Release(capacity)
	buf := buffer.Get(int(size))
	defer buf.Release()
	for _, e := range batch {
		prefix, body := e.remainder()
		buf.B = append(buf.B, prefix...)
		if body == nil {
			continue
		}
		var err error
		if buf.B, err = body.AppendTo(buf.B); err != nil {
			return 0, false
		}
	}
	write := func(b []byte) int { return c.socketWriter.tryWrite(c.socket.(*net.TCPConn), b) }
	secured, isTLS := c.net.(*tlsConn)
	if !isTLS {
		return int64(write(buf.B)), false
	}
	if err := secured.encrypt(buf.B); err != nil {
		return 0, false
	}
	return size, !secured.queue.trySend(write)
}

// returnBatch ends a direct write and leaves the rest of its batch to the writing goroutine.
func (c *conn) returnBatch(rest []*exchange) {
	c.mu.Lock()
	var dropped []*exchange
	if c.closed {
		dropped = slices.Clone(rest)
	} else if len(rest) > 0 {
		c.queue = slices.Insert(c.queue, 0, rest...)
	}
	c.endBatch()
	pending := len(c.queue) > 0 && c.queue[0].ready || c.readerDone
	c.mu.Unlock()
	c.completeAll(dropped, false)
	if pending {
		c.signal()
	}
}

// unsent is the number of bytes of the response that are still to be written.
func (e *exchange) unsent() int64 { return e.out.size() - e.sent }

// remainder returns the part of the response that is still to be written. The body may be nil.
func (e *exchange) remainder() (prefix []byte, body *Response) {
	if e.unsent() == 0 {
		return nil, nil
	}
	skip := e.sent - int64(len(e.out.prefix))
	if skip <= 0 {
		return e.out.prefix[e.sent:], e.out.body
	}
	segments := e.out.body.Segments
	for skip >= segments[0].Size() {
		skip, segments = skip-segments[0].Size(), segments[1:]
	}
	segments = slices.Clone(segments)
	if first := &segments[0]; first.File == nil {
		first.Bytes = first.Bytes[skip:]
	} else {
		first.Offset, first.Length = first.Offset+skip, first.Length-skip
	}
	return nil, &Response{Segments: segments}
}
