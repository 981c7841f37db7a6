package security

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"reflect"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/highwater-io/highwater/internal/wire"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// A caller sends single requests in exact versions, which Kafka clients do not let their users do. It reconnects after
// the node has closed the connection.
type caller struct {
	address string
	// tls is nil for plaintext, and login for no SASL.
	tls   *tls.Config
	login sasl.Mechanism

	conn net.Conn
}

// errTurnedAway means that the node responded to plaintext with a TLS alert, or rejected the login.
var errTurnedAway = errors.New("turned away")

// closedByNode distinguishes a node's rejection from a timeout, a refused connection or an untrusted server.
func closedByNode(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error" || slices.ContainsFunc(
		[]error{errTurnedAway, io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE}, func(target error) bool { return errors.Is(err, target) })
}

func (c *caller) dial(ctx context.Context) (net.Conn, error) {
	if c.tls == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", c.address)
	}
	return (&tls.Dialer{Config: c.tls}).DialContext(ctx, "tcp", c.address)
}

func (c *caller) connect(ctx context.Context) (err error) {
	if c.conn, err = c.dial(ctx); err != nil || c.login == nil {
		return err
	}
	if _, _, err := c.roundTrip(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: c.login.Name()}); err != nil {
		return err
	}
	session, token, err := c.login.Authenticate(ctx, c.address)
	for done := false; err == nil && !done; {
		var response kmsg.Response
		if response, _, err = c.roundTrip(&kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: token}); err != nil {
			return err
		}
		step := response.(*kmsg.SASLAuthenticateResponse)
		if step.ErrorCode == kerr.SaslAuthenticationFailed.Code {
			return nil // The request that follows shows whether the node enforces its rejection.
		} else if step.ErrorCode != 0 {
			return kerr.ErrorForCode(step.ErrorCode)
		}
		// OAUTHBEARER sends its error as a challenge, and fails after the client's acknowledgement (RFC 7628).
		if c.login.Name() == "OAUTHBEARER" && len(step.SASLAuthBytes) > 0 {
			token = []byte{1}
			continue
		}
		done, token, err = session.Challenge(step.SASLAuthBytes)
	}
	return err
}

func (c *caller) close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// roundTrip returns the response and its encoding.
func (c *caller) roundTrip(request kmsg.Request) (kmsg.Response, []byte, error) {
	if err := c.conn.SetDeadline(time.Now().Add(fw.Seconds(40))); err != nil {
		return nil, nil, err
	}
	frame := wire.AppendRequest(make([]byte, 4), wire.Header{ClientID: new("matrix")}, request)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	if _, err := c.conn.Write(frame); err != nil {
		return nil, nil, err
	}
	if _, err := io.ReadFull(c.conn, frame[:4]); err != nil {
		return nil, nil, err
	}
	if tlsAlert := []byte{21, 3}; bytes.HasPrefix(frame, tlsAlert) {
		return nil, nil, errTurnedAway
	}
	frame = make([]byte, binary.BigEndian.Uint32(frame))
	if _, err := io.ReadFull(c.conn, frame); err != nil {
		return nil, nil, fmt.Errorf("truncated response: %s", err.Error())
	}
	response := request.ResponseKind()
	_, err := wire.ParseResponse(frame, response)
	return response, frame, err
}

// try sends a probe and judges the outcome.
func (c *caller) try(ctx context.Context, p probe) verdict {
	var (
		response kmsg.Response
		frame    []byte
		err      error
	)
	if p.prelude != nil {
		c.try(ctx, send(p.prelude))
	}
	if c.conn == nil {
		err = c.connect(ctx)
	}
	if err == nil {
		response, frame, err = c.roundTrip(p.request)
	}
	// A node may close the connection after it has responded to a misplaced SASL request.
	if key := kmsg.Key(p.request.Key()); err != nil || key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate {
		c.close()
	}
	switch {
	case closedByNode(err):
		return closed
	case err != nil:
		return verdict(err.Error())
	}
	return p.judge(response, frame)
}

var authorizationErrors = []*kerr.Error{
	kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed,
}

func (p probe) judge(response kmsg.Response, frame []byte) verdict {
	failures := errorsIn(reflect.ValueOf(response))
	if envelope, ok := response.(*kmsg.EnvelopeResponse); ok && len(failures) == 0 {
		_, inner, _, err := wire.OpenEnvelope(p.request.(*kmsg.EnvelopeRequest), wire.TableFor(wire.Controller))
		if err == nil {
			response = inner.ResponseKind()
			_, err = wire.ParseResponse(envelope.ResponseData, response)
		}
		if err != nil {
			return verdict(err.Error())
		}
		failures = errorsIn(reflect.ValueOf(response))
	}
	refused := false
	for _, err := range failures {
		if slices.Contains(authorizationErrors, err) || slices.Contains(p.refusals, err) {
			refused = true
		} else if !slices.Contains(p.passes, err) {
			return verdict(err.Message)
		}
	}
	if p.reveals == "" {
		return allowedIf(!refused)
	}
	revealed := bytes.Contains(frame, []byte(p.reveals))
	if refused && revealed {
		return "denied, but with the data"
	}
	return allowedIf(revealed || !refused && len(failures) > 0)
}

// errorsIn collects the error codes at all levels of a response.
func errorsIn(v reflect.Value) (failures []*kerr.Error) {
	v = reflect.Indirect(v)
	if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct {
		for i := range v.Len() {
			failures = append(failures, errorsIn(v.Index(i))...)
		}
	} else if v.Kind() == reflect.Struct {
		for i := range v.NumField() {
			if v.Type().Field(i).Name != "ErrorCode" {
				failures = append(failures, errorsIn(v.Field(i))...)
			} else if err := kerr.TypedErrorForCode(int16(v.Field(i).Int())); err != nil {
				failures = append(failures, err)
			}
		}
	}
	return failures
}
