package wire

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/buffer"
)

// tlsConn is the server's side of a TLS connection that separates encrypting from sending.
//
// crypto/tls writes each record of 16 KiB with a system call of its own, and cannot resume a write that has stopped
// halfway. Here its records go into a queue instead. Several then share a system call, and a goroutine that must not wait
// for the client can send what fits and leave the rest.
//
// Only one goroutine at a time may use the methods that write. Close may be called concurrently.
type tlsConn struct {
	*tls.Conn
	queue *recordQueue
}

// ciphertextBytes bounds the size of the records for n bytes, with any cipher suite and record size of crypto/tls.
func ciphertextBytes(n int) int { return n + n/8 + 128 }

// plaintextBytes returns how many bytes can be encrypted into a buffer of a size.
func plaintextBytes(size int) int { return size / 8 * 7 }

// Write encrypts and sends b.
func (c *tlsConn) Write(b []byte) (int, error) {
	if err := c.encrypt(b); err != nil {
		return 0, err
	}
	if err := c.queue.send(); err != nil {
		return 0, err
	}
	return len(b), nil
}

// encrypt queues the records for b. It never waits for the client.
func (c *tlsConn) encrypt(b []byte) error {
	c.queue.reserve(ciphertextBytes(len(b)))
	_, err := c.Conn.Write(b)
	return err
}

// recordQueue is the connection below a tlsConn. After start, Write only queues, so crypto/tls never waits for the client
// while it holds its lock. That includes the records that it writes while reading: a KeyUpdate response is sent with the next
// data, as RFC 8446 allows, and an alert by Close.
type recordQueue struct {
	net.Conn
	started atomic.Bool

	mu      sync.Mutex
	records *buffer.Buffer // nil if nothing is queued or reserved
	sending bool           // earlier records are being written, without the mutex
	closed  bool
}

// errQueueFull ends a connection whose client requests key updates faster than it reads.
var errQueueFull = errors.New("too many unsent TLS records")

// start ends the handshake, whose writes go directly to the socket.
func (q *recordQueue) start() { q.started.Store(true) }

// Write queues a record in the room that reserve has made, or else in the smallest buffer.
func (q *recordQueue) Write(record []byte) (int, error) {
	if !q.started.Load() {
		return q.Conn.Write(record)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return 0, net.ErrClosed
	}
	if q.records == nil {
		q.records = buffer.Get(0)
	}
	if len(q.records.B)+len(record) > cap(q.records.B) {
		return 0, errQueueFull
	}
	q.records.B = append(q.records.B, record...)
	return len(record), nil
}

// reserve makes room for n more bytes.
func (q *recordQueue) reserve(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return
	}
	earlier := q.records
	if earlier == nil {
		q.records = buffer.Get(n)
		return
	}
	q.records = buffer.Get(len(earlier.B) + n)
	q.records.B = append(q.records.B, earlier.B...)
	earlier.Release()
}

// isEmpty reports whether all records are sent.
func (q *recordQueue) isEmpty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.records == nil
}

// send writes the queued records. It waits until the connection's write deadline.
func (q *recordQueue) send() error {
	q.mu.Lock()
	if q.closed {
		q.mu.Unlock()
		return net.ErrClosed
	}
	records := q.records
	if records == nil {
		q.mu.Unlock()
		return nil
	}
	q.records, q.sending = nil, true
	q.mu.Unlock()

	_, err := q.Conn.Write(records.B)
	records.Release()

	q.mu.Lock()
	defer q.mu.Unlock()
	q.sending = false
	return err
}

// trySend passes the records that encrypt has queued to a write that does not wait, and reports whether that has accepted all of them.
func (q *recordQueue) trySend(write func([]byte) int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return false
	}
	b := q.records.B
	if rest := b[write(b):]; len(rest) > 0 {
		q.records.B = b[:copy(b, rest)]
		return false
	}
	q.records.Release()
	q.records = nil
	return true
}

// closeNotifyTimeout bounds the write of the close_notify alert, which blocks if the client has stopped reading.
const closeNotifyTimeout = 20 * time.Millisecond

// Close sends the queued records, unless the socket is busy with earlier ones, and closes it.
func (q *recordQueue) Close() error {
	records, sending := q.end()
	if records == nil {
		return q.Conn.Close()
	}
	defer records.Release()
	if !sending {
		// crypto/tls has left the deadline in the past. The writing goroutine can still move it, so a timer bounds the write.
		_ = q.SetWriteDeadline(time.Time{})
		defer time.AfterFunc(closeNotifyTimeout, func() { _ = q.Conn.Close() }).Stop()
		_, _ = q.Conn.Write(records.B) // The client may be gone.
	}
	return q.Conn.Close()
}

// discard drops the queued records, and all later ones.
func (q *recordQueue) discard() {
	if records, _ := q.end(); records != nil {
		records.Release()
	}
}

// end rejects further records, and gives the caller those that are queued, if any.
func (q *recordQueue) end() (records *buffer.Buffer, sending bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	records = q.records
	q.records, q.closed = nil, true
	return records, q.sending
}
