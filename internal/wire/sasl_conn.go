package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/apitable"
)

const (
	// maxSASLMessages bounds the messages before authentication. SCRAM needs 5 if ApiVersions is retried.
	maxSASLMessages = 8
	// failedAuthenticationDelay is Kafka's default connection.failed.authentication.delay.ms.
	failedAuthenticationDelay = 100 * time.Millisecond
	// rejectionLinger separates a rejection from the end of its connection. kafka-python discards a response that it
	// reads together with the EOF, and would report a disconnect instead of a wrong password.
	rejectionLinger = 100 * time.Millisecond
)

// authenticateSASL serves the connection until its client has authenticated. It reads one message at a time and
// nothing beyond it, so requests that the client pipelined remain for readLoop.
func (c *conn) authenticateSASL(ctx context.Context) error {
	c.sasl = &saslState{offered: c.server.cfg.SASL}
	for range maxSASLMessages {
		done, err := c.serveSASLMessage(ctx)
		if rejection := c.sasl.rejection(); err != nil && rejection != nil {
			return rejection // rather than the way in which the client reacted to it
		}
		if done || err != nil {
			return err
		}
	}
	return fmt.Errorf("the client did not authenticate within %d requests", maxSASLMessages)
}

func (c *conn) serveSASLMessage(ctx context.Context) (done bool, err error) {
	frame, err := readSASLFrame(c.in)
	if err != nil {
		return false, err
	}
	var header Header
	var step saslStep
	if c.sasl.rawTokens {
		step = c.sasl.token(ctx, frame)
	} else {
		header, step = c.unauthenticatedRequest(ctx, frame)
	}
	if step.session != nil {
		c.principal = step.session.Principal
	}
	if err := c.applySASL(ctx, step); err != nil {
		return false, err
	}
	if step.response != nil || step.token != nil {
		out := append(make([]byte, 4), step.token...)
		if step.response != nil {
			if out = AppendResponse(out, header, step.response); out == nil {
				return false, errors.Join(step.err, ErrStringTooLong)
			}
		}
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		if _, err := c.net.Write(out); err != nil && step.err == nil {
			return false, err
		}
	}
	return step.session != nil, step.err
}

// unauthenticatedRequest decodes and processes a request. Only the 3 APIs of the SASL protocol reach a decoder.
func (c *conn) unauthenticatedRequest(ctx context.Context, frame []byte) (Header, saslStep) {
	cfg := &c.server.cfg
	if len(frame) < fixedHeaderSize {
		return Header{}, saslStep{err: fmt.Errorf("%w: frame of %d bytes", ErrMalformed, len(frame))}
	}
	key := kmsg.Key(parseFixedHeader(frame).Key)
	if key != kmsg.ApiVersions && key != kmsg.SASLHandshake && key != kmsg.SASLAuthenticate {
		return Header{}, saslStep{err: unexpectedRequest(key.Int16(), "before authentication")}
	}
	if _, err := apitable.EstimateRequest(frame); err != nil {
		return Header{}, saslStep{err: fmt.Errorf("%w: %s: %w", ErrMalformed, key.Name(), err)}
	}
	header, body, err := ParseRequest(frame, cfg.Versions)
	wantsVersions := key == kmsg.ApiVersions && !c.sasl.expectsToken()
	switch {
	case wantsVersions && errors.Is(err, ErrUnsupportedVersion):
		header.Version = 0
		return header, saslStep{response: unsupportedAPIVersions(cfg.Versions)}
	case err != nil:
		return header, saslStep{err: err}
	case wantsVersions:
		return header, saslStep{response: c.apiVersions(body.(*kmsg.ApiVersionsRequest))}
	}
	return header, c.sasl.request(ctx, time.Now(), body)
}

func readSASLFrame(in io.Reader) ([]byte, error) {
	var prefix [4]byte
	if _, err := io.ReadFull(in, prefix[:]); err != nil {
		return nil, fmt.Errorf("read the next SASL message: %w", err)
	}
	size := int32(binary.BigEndian.Uint32(prefix[:]))
	if size < 0 || size > maxSASLBytes {
		return nil, fmt.Errorf("%w: %d bytes announced before authentication, %d allowed%s", ErrTooLarge, size, maxSASLBytes, looksLike(size))
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(in, frame); err != nil {
		return nil, endedEarly(int(size), err)
	}
	return frame, nil
}

// applySASL does what must precede a step's response: it begins the session, or delays the rejection.
func (c *conn) applySASL(ctx context.Context, step saslStep) error {
	if step.session != nil {
		return c.beginSession(*step.session)
	}
	if isSASLError(step.err) {
		sleep(ctx, failedAuthenticationDelay)
	}
	return nil
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

func isSASLError(err error) bool {
	_, ok := errors.AsType[*SASLError](err)
	return ok
}

// isSASL reports whether a request on an admitted connection belongs to serveSASL.
func (c *conn) isSASL(r *Request) bool {
	return r.Key == int16(kmsg.SASLHandshake) || r.Key == int16(kmsg.SASLAuthenticate) || c.sasl.expectsToken()
}

// serveSASL responds to a re-authentication, or to a SASL request where none is expected.
func (c *conn) serveSASL(r *Request) {
	if c.sasl == nil {
		r.Reply(illegalSASLState(r.Body))
		return
	}
	alreadyReported := c.sasl.rejection() != nil
	step := c.sasl.request(c.readCtx, time.Now(), r.Body)
	failure := step.err
	if rejection := c.sasl.rejection(); rejection != nil {
		failure = rejection
	}
	if !alreadyReported && (step.session != nil || failure != nil) {
		c.reportAuthentication(failure)
	}
	if err := c.applySASL(c.readCtx, step); err != nil {
		r.NoReply()
		return
	}
	if step.err != nil {
		r.CloseAfterReply(failure)
	}
	if step.response != nil {
		r.Reply(step.response)
	} else {
		r.NoReply()
	}
}
