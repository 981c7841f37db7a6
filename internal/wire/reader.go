package wire

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire/admission"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/kafka/apitable"
	"github.com/highwater-io/highwater/pkg/membudget"
)

const (
	// readBufferBytes of a request must arrive before memory is reserved for it, so announcing a size costs the node
	// nothing and a small request never holds memory while it waits for its client.
	readBufferBytes = 16 << 10
	// bodySteps is the number of parts in which a large request is read. Each part counts as progress, which sets the
	// slowest rate at which a client can hold contended memory.
	bodySteps = 32
)

// readLoop returns an empty reason when the server drains.
func (c *conn) readLoop() (CloseReason, error) {
	in := bufio.NewReaderSize(c.in, readBufferBytes)
	for {
		if reason, err := c.readOne(in); reason != "" || err != nil || c.readCtx.Err() != nil {
			if c.ctx.Err() == nil && c.readCtx.Err() != nil {
				return "", nil
			}
			return reason, err
		}
	}
}

// readOne reads one request and dispatches it. Any reason ends the connection.
func (c *conn) readOne(in *bufio.Reader) (CloseReason, error) {
	cfg := &c.server.cfg
	size, err := c.readSize(in)
	if err != nil {
		return reasonOf(err), quiet(err)
	}
	if !c.awaitUnmuted() {
		return ClosedShutdown, nil
	}
	r := &Request{
		Listener: cfg.Listener, Principal: c.principal, Groups: c.groups(), RemoteAddr: c.net.RemoteAddr(), Received: time.Now(),
		ctx: c.ctx, authorizer: cfg.Authorizer, conn: c,
	}
	err = c.receive(in, size, r)
	newerAPIVersions := errors.Is(err, ErrUnsupportedVersion) && r.Key == int16(kmsg.ApiVersions)
	oversizedEnvelope := errors.Is(err, errOversizedEnvelope)
	switch {
	case newerAPIVersions:
		r.Version, r.Body = 0, kmsg.NewPtrApiVersionsRequest()
	case oversizedEnvelope:
		r.Body = kmsg.NewPtrEnvelopeRequest()
	case err != nil:
		r.ReleaseBody()
		r.releaseWorkingMemory()
		return rejectionReason(err), err
	}
	c.records = c.records || r.Key == int16(kmsg.Produce) || r.Key == int16(kmsg.Fetch)
	r.BesideRecords = c.records
	if r.Observer() != nil {
		r.read = time.Now()
	}
	r.exchange = &exchange{key: r.Key, version: r.Version, received: r.Received, requestBytes: int64(size) + 4}
	r.finish = func(r *Request, out outgoing) {
		r.completed(out.failure != nil)
		r.conn.finish(r.exchange, out, r.held)
		r.releaseWorkingMemory()
	}
	c.enqueue(r.exchange)

	if c.isSASL(r) {
		c.serveSASL(r)
		return "", nil
	}
	switch b := r.Body.(type) {
	case *kmsg.EnvelopeRequest:
		if oversizedEnvelope {
			r.Reply(&kmsg.EnvelopeResponse{ErrorCode: kerr.MessageTooLarge.Code})
			return "", nil
		}
	case *kmsg.ApiVersionsRequest:
		if newerAPIVersions {
			r.Reply(unsupportedAPIVersions(cfg.Versions))
		} else {
			r.Reply(c.apiVersions(b))
		}
		return "", nil
	case *kmsg.FetchRequest:
		if id, _ := FetchReplica(b); cfg.Listener == External && id >= 0 {
			r.Reply(refuseReplicaFetch(b))
			return "", nil
		}
	}
	if c.server.call(r) {
		return ClosedByHandler, fmt.Errorf("handler of %s panicked", kmsg.NameForKey(r.Key))
	}
	return "", nil
}

// receive reads and decodes a request of size bytes into r, reserving memory before each allocation.
func (c *conn) receive(in *bufio.Reader, size int32, r *Request) error {
	cfg := &c.server.cfg
	key, err := c.peekKey(in, size)
	skip := errors.Is(err, ErrTooLarge) && c.peekEnvelope(in, size, r)
	if err != nil && !skip {
		return err
	}
	select {
	case c.slots <- struct{}{}:
	case <-c.readCtx.Done():
		return c.readCtx.Err()
	}
	if skip {
		c.expect(in, int(size))
		if _, err := in.Discard(int(size)); err != nil {
			return endedEarly(int(size), err)
		}
		return errOversizedEnvelope
	}
	frame, err := c.readBody(in, key, int(size), r)
	if err != nil {
		return err
	}
	cost, err := apitable.EstimateRequest(frame)
	if err != nil {
		return fmt.Errorf("%w: %s: %w", ErrMalformed, key.Name(), err)
	}
	r.decodedStage = admission.Decoded
	if key == kmsg.Fetch {
		r.decodedStage = admission.DecodedFetch
	}
	switch err := c.account.Acquire(c.readCtx, r.decodedStage, cost, cfg.BodyTimeout); {
	case errors.Is(err, membudget.ErrTooLarge) && c.isEnvelope(parseFixedHeader(frame)):
		r.Header = parseFixedHeader(frame)
		return errOversizedEnvelope
	case errors.Is(err, membudget.ErrTooLarge):
		return fmt.Errorf("%w: decoding %s: %w; send fewer topics and partitions per request or raise the node's memory limit", ErrTooLarge, key.Name(), err)
	case err != nil:
		return err
	}
	r.decodedBytes.Store(cost)
	r.Header, r.Body, err = ParseRequest(frame, cfg.Versions)
	return err
}

// errOversizedEnvelope is an Envelope that was consumed without being decoded. It gets a response, because its
// connection also carries the requests of other clients, and the forwarding broker may have a larger memory limit.
var errOversizedEnvelope = errors.New("envelope is too large")

// maxSkippedEnvelopeBytes exceeds the largest request that a broker accepts for forwarding.
const maxSkippedEnvelopeBytes = 2 * DefaultMaxPlainBytes

// peekEnvelope reports whether the next request is an Envelope that can be skipped, and sets r's header if so.
func (c *conn) peekEnvelope(in *bufio.Reader, size int32, r *Request) bool {
	if _, served := c.server.cfg.Versions.Lookup(int16(kmsg.Envelope)); !served || size > maxSkippedEnvelopeBytes {
		return false
	}
	c.expect(in, fixedHeaderSize)
	head, err := in.Peek(fixedHeaderSize)
	if err != nil {
		return false
	}
	r.Header = parseFixedHeader(head)
	return c.isEnvelope(r.Header)
}

func (c *conn) isEnvelope(h Header) bool {
	row, served := c.server.cfg.Versions.Lookup(h.Key)
	return h.Key == int16(kmsg.Envelope) && served && h.Version >= row.Min && h.Version <= row.Max
}

// peekKey checks a request's size against the limit of its API, without consuming any of it.
func (c *conn) peekKey(in *bufio.Reader, size int32) (kmsg.Key, error) {
	cfg := &c.server.cfg
	if size < fixedHeaderSize {
		return 0, fmt.Errorf("%w: frame of %d bytes", ErrMalformed, size)
	}
	if size > cfg.MaxRequestBytes {
		return 0, fmt.Errorf("%w: %d bytes announced, %d allowed%s", ErrTooLarge, size, cfg.MaxRequestBytes, looksLike(size))
	}
	c.expect(in, 2)
	head, err := in.Peek(2)
	if err != nil {
		return 0, endedEarly(int(size), err)
	}
	key := kmsg.Key(binary.BigEndian.Uint16(head))
	if size > cfg.MaxPlainBytes && key != kmsg.Produce {
		return 0, fmt.Errorf("%w: %d bytes announced for %s, %d allowed%s", ErrTooLarge, size, key.Name(), cfg.MaxPlainBytes, looksLike(size))
	}
	return key, nil
}

// readBody reads a request into memory that r holds until ReleaseBody. It reserves the whole size at once: growing
// reservations could fill the pool with partial requests of which none can finish.
func (c *conn) readBody(in *bufio.Reader, key kmsg.Key, size int, r *Request) ([]byte, error) {
	cfg := &c.server.cfg
	c.expect(in, min(size, readBufferBytes))
	if _, err := in.Peek(min(size, readBufferBytes)); err != nil {
		return nil, endedEarly(size, err)
	}
	// Only Produce is worth a pooled buffer, and its handler reports when it is done with it. Other handlers may
	// still read the body after responding at a deadline.
	allocate, capacity := buffer.New, size
	if key == kmsg.Produce {
		allocate, capacity = buffer.Get, buffer.Capacity(size)
	}
	held := min(int64(capacity), cfg.Gate.Budget().Bodies.Largest())
	if err := c.account.Acquire(c.readCtx, admission.Body, held, cfg.BodyTimeout); err != nil {
		return nil, err
	}
	r.bodyBytes.Store(held)
	r.frame = allocate(size)
	r.frame.B = r.frame.B[:size]

	defer c.account.End(admission.Receiving)
	step := max(size/bodySteps, 4*readBufferBytes)
	for rest := r.frame.B; len(rest) > 0; {
		n := min(len(rest), step)
		c.account.Begin(admission.Receiving)
		c.expect(in, n)
		if _, err := io.ReadFull(in, rest[:n]); err != nil {
			return nil, endedEarly(size, err)
		}
		rest = rest[n:]
	}
	return r.frame.B, nil
}

// expect gives the client BodyTimeout to deliver the next n bytes.
func (c *conn) expect(in *bufio.Reader, n int) {
	if in.Buffered() < n {
		c.setReadDeadline(c.server.cfg.BodyTimeout)
	}
}

func endedEarly(size int, err error) error {
	return fmt.Errorf("a request of %d bytes ended early: %w", size, err)
}

// rejectionReason classifies an error of receive.
func rejectionReason(err error) CloseReason {
	switch {
	case errors.Is(err, ErrTooLarge):
		return ClosedOversized
	case errors.Is(err, ErrUnknownKey), errors.Is(err, ErrUnsupportedVersion):
		return ClosedUnsupported
	case errors.Is(err, admission.ErrOverloaded):
		return ClosedOverloaded
	case errors.Is(err, context.Canceled):
		return ClosedShutdown
	}
	return ClosedMalformed
}

// readSize waits for the next request. An idle time-out counts only while nothing is in flight.
func (c *conn) readSize(in *bufio.Reader) (int32, error) {
	for {
		c.setReadDeadline(c.server.cfg.IdleTimeout)
		b, err := in.Peek(4)
		if err == nil {
			_, _ = in.Discard(4) // they were peeked at
			return int32(binary.BigEndian.Uint32(b)), nil
		}
		if c.readCtx.Err() == nil && errors.Is(err, os.ErrDeadlineExceeded) && len(b) == 0 && len(c.slots) > 0 {
			continue
		}
		if errors.Is(err, io.EOF) && len(b) > 0 {
			err = io.ErrUnexpectedEOF
		}
		return 0, err
	}
}

// reasonOf tells how reading ended between two requests.
func reasonOf(err error) CloseReason {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return ClosedIdle
	case errors.Is(err, io.ErrUnexpectedEOF):
		return ClosedMalformed
	}
	return ClosedByClient
}

// quiet drops errors that are a connection's ordinary end.
func quiet(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

// looksLike explains the two most usual senders of absurd lengths.
func looksLike(size int32) string {
	switch b := binary.BigEndian.AppendUint32(nil, uint32(size)); {
	case b[0] == 0x16 && b[1] == 3:
		return " (these bytes are a TLS handshake: the client speaks TLS, this listener doesn't)"
	case string(b) == "GET " || string(b) == "POST" || string(b) == "HEAD" || string(b) == "PUT ":
		return " (these bytes are an HTTP request: this is a Kafka listener)"
	}
	return ""
}
