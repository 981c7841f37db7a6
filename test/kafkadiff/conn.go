package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// Outcomes of a request without a usable response. They are compared like responses, and errTimedOut also fails the run.
var (
	errClosed     = errors.New("connection closed")
	errNoResponse = errors.New("no response")
	errTimedOut   = errors.New("timed out")
	errMalformed  = errors.New("malformed response")
)

// patience bounds every wait. Only a failing run reaches it.
const patience = 90 * time.Second

const (
	clientID         = "kafkadiff"
	maxResponseBytes = 64 << 20
)

// conn sends one request at a time at exactly its version, without retries. It reconnects after the server has closed it.
type conn struct {
	address     string
	socket      net.Conn
	correlation int32
}

func (c *conn) close() {
	if c.socket != nil {
		c.socket.Close()
		c.socket = nil
	}
}

// roundTrip sends req and returns its response. If edit is not nil, it changes the frame, which is passed without its size.
func (c *conn) roundTrip(ctx context.Context, req kmsg.Request, edit func([]byte) []byte) (kmsg.Response, error) {
	if c.socket == nil {
		socket, err := new(net.Dialer).DialContext(ctx, "tcp", c.address)
		if err != nil {
			return nil, err
		}
		c.socket = socket
	}
	socket := c.socket
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	frames := c.frame(req, edit)
	sent := c.correlation
	if produce, ok := req.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
		// Responses are ordered, so the response to a second request proves that the first has none.
		frames = append(frames, c.frame(&kmsg.ApiVersionsRequest{}, nil)...)
	}
	frame, err := c.exchange(frames)
	if err != nil {
		c.close()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, errTimedOut
		} else if errors.Is(err, errMalformed) {
			return nil, err
		}
		return nil, errClosed
	}
	switch received := int32(binary.BigEndian.Uint32(frame)); {
	case received == sent && sent == c.correlation:
	case received == sent:
		c.close() // the second response is still in flight
	case received == c.correlation:
		return nil, errNoResponse
	default:
		c.close()
		return nil, errMalformed
	}
	return decodeResponse(req, frame[4:])
}

func (c *conn) frame(req kmsg.Request, edit func([]byte) []byte) []byte {
	c.correlation++
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID)).AppendRequest(nil, req, c.correlation)[4:]
	if edit != nil {
		frame = edit(frame)
	}
	return kbin.AppendBytes(nil, frame)
}

func (c *conn) exchange(frames []byte) ([]byte, error) {
	if err := c.socket.SetDeadline(time.Now().Add(wait.Scaled(patience))); err != nil {
		return nil, err
	}
	if _, err := c.socket.Write(frames); err != nil {
		return nil, err
	}
	var size int32
	if err := binary.Read(c.socket, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size < 4 || size > maxResponseBytes {
		return nil, fmt.Errorf("%w of %d bytes", errMalformed, size)
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(c.socket, frame)
	return frame, err
}

// decodeResponse decodes what follows the correlation id.
func decodeResponse(req kmsg.Request, frame []byte) (kmsg.Response, error) {
	resp := req.ResponseKind()
	r := kbin.Reader{Src: frame}
	if kmsg.Key(req.Key()) == kmsg.ApiVersions {
		// KIP-511: the header is never flexible, and an unsupported version is reported in version 0.
		if peek := r; peek.Int16() == kerr.UnsupportedVersion.Code {
			resp.SetVersion(0)
		}
	} else if resp.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if resp.ReadFrom(r.Src) != nil {
		return nil, errMalformed
	}
	return resp, nil
}
