package source

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/kafka/apitable"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	requestTimeout = 30 * time.Second
	// maxTransfer limits a response that keeps arriving. Up to 8 connections share the link to a broker, and each
	// receives at least 1 whole batch.
	maxTransfer = 8 * requestTimeout
	// maxIdle is below Kafka's connections.max.idle.ms and the timeouts of cloud load balancers.
	maxIdle = time.Minute

	// A response may take decodedBytes, and decodedExpansion times its size, when it is decoded. A fetch decodes only its
	// partitions' headers, for which each gets fetchedPartitionBytes instead.
	decodedBytes          = 64 << 10
	decodedExpansion      = 32
	fetchedPartitionBytes = 2 << 10
)

// Conn is the connection to one broker, which is opened when it is needed. It is not safe for concurrent use.
type Conn struct {
	client  *Client
	address string

	socket   net.Conn
	versions map[int16]kmsg.ApiVersionsResponseApiKey
	next     int32
	lastUsed time.Time
	// expires precedes the end of the SASL session (KIP-368). It is zero if that has no end.
	expires time.Time
	// fastest is the shortest time from a request to the start of its response, or 0.
	fastest time.Duration
}

// Conn returns a connection that the caller closes.
func (c *Client) Conn(address string) *Conn { return &Conn{client: c, address: address} }

// Close closes the socket. A later request opens another.
func (c *Conn) Close() {
	if c.socket != nil {
		c.socket.Close()
		c.socket = nil
	}
}

// Version returns the version of an API that Do uses.
func (c *Conn) Version(ctx context.Context, key kmsg.Key) (int16, *nodeapi.MirrorProblem) {
	if now := time.Now(); now.Sub(c.lastUsed) > maxIdle || !c.expires.IsZero() && now.After(c.expires) {
		c.Close()
	}
	if c.socket == nil {
		if problem := c.connect(ctx); problem != nil {
			c.Close()
			return 0, problem
		}
	}
	return c.commonVersion(key)
}

func (c *Conn) commonVersion(key kmsg.Key) (int16, *nodeapi.MirrorProblem) {
	lowest, highest, _ := apitable.ResponseVersions(key)
	served, listed := c.versions[int16(key)]
	if version := min(highest, served.MaxVersion); listed && version >= max(lowest, served.MinVersion) {
		return version, nil
	}
	return 0, nodeapi.Problemf(nodeapi.MirrorInvalid, "%s serves no version of %s from %d to %d; the source must be compatible with Kafka 2.4 or later",
		c.address, key.Name(), lowest, highest)
}

// Do sends a request in the highest common version, or in its own if that is lower and not 0. It passes the response to use,
// after which the response's memory counts as free, and its byte slices are invalid.
func Do[R kmsg.Response](ctx context.Context, c *Conn, request kmsg.Request, use func(R)) *nodeapi.MirrorProblem {
	version, problem := c.Version(ctx, kmsg.Key(request.Key()))
	if problem != nil {
		return problem
	}
	if own := request.GetVersion(); own == 0 || own > version {
		request.SetVersion(version)
	}
	return exchange(ctx, c, request, use)
}

// exchange closes the socket after any error.
func exchange[R kmsg.Response](ctx context.Context, c *Conn, request kmsg.Request, use func(R)) *nodeapi.MirrorProblem {
	socket, name := c.socket, kmsg.NameForKey(request.Key())
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	err := c.roundTrip(ctx, request, func(response kmsg.Response) { use(response.(R)) })
	if err == nil {
		c.lastUsed = time.Now()
		return nil
	}
	c.Close()
	if problem, is := errors.AsType[*nodeapi.MirrorProblem](err); is {
		return problem
	}
	return nodeapi.Problemf(nodeapi.MirrorUnreachable, "%s to %s failed: %s", name, c.address, describe(err))
}

func (c *Conn) roundTrip(ctx context.Context, request kmsg.Request, use func(kmsg.Response)) error {
	c.next++
	out := wire.AppendRequest(make([]byte, 4, 512), wire.Header{CorrelationID: c.next, ClientID: &c.client.id}, request)
	if out == nil {
		return wire.ErrStringTooLong
	}
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	sent := time.Now()
	_ = c.socket.SetDeadline(sent.Add(requestTimeout)) // It fails only if the socket is closed.
	if _, err := c.socket.Write(out); err != nil {
		return err
	}
	var head [8]byte
	if _, err := io.ReadFull(c.socket, head[:]); err != nil {
		return err
	}
	if took := time.Since(sent); c.fastest == 0 || took < c.fastest {
		c.fastest = took
	}
	key, size := kmsg.Key(request.Key()), int(int32(binary.BigEndian.Uint32(head[:])))
	if size < 4 || int32(binary.BigEndian.Uint32(head[4:])) != c.next {
		return nodeapi.Problemf(nodeapi.MirrorUnreachable, "%s did not respond to %s as Kafka does; check the port and spec.source.tls", c.address, key.Name())
	}
	memory, frameBytes := c.client.memory, int64(buffer.Capacity(size))
	allowance := min(decodedAllowance(request, size), memory.Largest()-frameBytes)
	tooLarge := func() error {
		return nodeapi.Problemf(nodeapi.MirrorInvalid, "the response of %s to %s has %d bytes and does not fit in the memory for mirrors; raise the brokers' memory limit",
			c.address, key.Name(), size)
	}
	if allowance < decodedBytes {
		return tooLarge()
	}
	if err := memory.Acquire(ctx, frameBytes+allowance); err != nil {
		return err
	}
	defer memory.Release(frameBytes + allowance)
	frame := buffer.Get(size)
	defer frame.Release()
	frame.B = append(frame.B[:0], head[4:]...)[:size]
	if _, err := io.ReadFull(patientReader{c.socket, time.Now().Add(maxTransfer)}, frame.B[4:]); err != nil {
		return err
	}
	response := request.ResponseKind()
	cost, err := apitable.EstimateResponse(key, request.GetVersion(), frame.B)
	if err == nil && cost > allowance {
		return tooLarge()
	} else if err == nil {
		_, err = wire.ParseResponse(frame.B, response)
	}
	if err != nil {
		return nodeapi.Problemf(nodeapi.MirrorInvalid, "the response of %s to %s is malformed", c.address, key.Name())
	}
	use(response)
	return nil
}

// patientReader times out after requestTimeout without bytes, or at its deadline.
type patientReader struct {
	socket   net.Conn
	deadline time.Time
}

func (r patientReader) Read(p []byte) (int, error) {
	_ = r.socket.SetDeadline(time.Now().Add(min(requestTimeout, time.Until(r.deadline))))
	return r.socket.Read(p)
}

func decodedAllowance(request kmsg.Request, size int) int64 {
	fetch, isFetch := request.(*kmsg.FetchRequest)
	if !isFetch {
		return decodedBytes + decodedExpansion*int64(size)
	}
	allowance := int64(decodedBytes)
	for _, topic := range fetch.Topics {
		allowance += fetchedPartitionBytes * int64(len(topic.Partitions))
	}
	return allowance
}

// describe omits the local port, so that the same failure always has the same text.
func describe(err error) string {
	if op, is := errors.AsType[*net.OpError](err); is {
		err = op.Err
	}
	if _, is := errors.AsType[*net.DNSError](err); is {
		return "the host name does not resolve"
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return "it closed the connection; if that persists, check spec.source.tls and spec.source.sasl"
	}
	return err.Error()
}
