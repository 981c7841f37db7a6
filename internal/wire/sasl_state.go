package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// maxSASLBytes bounds a request or raw token before authentication, and a token of a re-authentication.
	maxSASLBytes = 16 << 10
	// minReauthenticationInterval is the least time between the starts of 2 re-authentications, as in Kafka.
	minReauthenticationInterval = time.Second
)

// saslState is the SASL protocol of one connection (KIP-43, KIP-152, KIP-368), without its I/O.
type saslState struct {
	offered []SASLMechanism

	selected  string       // the mechanism, from the first accepted handshake on
	rawTokens bool         // after SaslHandshake v0, tokens have no request header
	exchange  SASLExchange // nil unless a token is expected
	rejected  *SASLError
	session   *Session // of the last exchange that succeeded

	reauthenticatedAt time.Time
}

// saslStep is the result of one message from the client.
type saslStep struct {
	// response is for a request, and token for a raw token. Both are nil if nothing is sent.
	response kmsg.Response
	token    []byte
	// session is set when the client has authenticated.
	session *Session
	// err ends the connection, after the response.
	err error
}

// mechanism returns the selected mechanism. The receiver may be nil.
func (s *saslState) mechanism() string {
	if s == nil {
		return ""
	}
	return s.selected
}

// rejection returns the verdict against the client's credentials, which the client may not have received yet. The
// receiver may be nil.
func (s *saslState) rejection() *SASLError {
	if s == nil {
		return nil
	}
	return s.rejected
}

// expectsToken reports whether an exchange is in progress. The receiver may be nil.
func (s *saslState) expectsToken() bool { return s != nil && s.exchange != nil }

// request processes a request. Before the first handshake that is anything but ApiVersions; after authentication it is
// a SASL request, or any request that interrupts a re-authentication.
func (s *saslState) request(ctx context.Context, now time.Time, body kmsg.Request) saslStep {
	handshake, isHandshake := body.(*kmsg.SASLHandshakeRequest)
	authenticate, isToken := body.(*kmsg.SASLAuthenticateRequest)
	switch {
	case s.expectsToken() && isToken:
		return s.authenticate(ctx, now, authenticate)
	case s.expectsToken():
		return saslStep{response: illegalSASLState(body), err: unexpectedRequest(body.Key(), "during SASL authentication")}
	case s.session == nil && !isHandshake:
		return saslStep{err: unexpectedRequest(body.Key(), "before SaslHandshake")}
	case s.session == nil:
		return s.handshake(handshake)
	case isHandshake && handshake.Version >= 1 && !s.session.Expires.IsZero() && now.Sub(s.reauthenticatedAt) >= minReauthenticationInterval:
		s.reauthenticatedAt = now
		return s.handshake(handshake)
	}
	return saslStep{response: illegalSASLState(body)}
}

func (s *saslState) handshake(req *kmsg.SASLHandshakeRequest) saslStep {
	resp := kmsg.NewPtrSASLHandshakeResponse()
	for _, m := range s.offered {
		resp.SupportedMechanisms = append(resp.SupportedMechanisms, m.Name)
	}
	i := slices.Index(resp.SupportedMechanisms, req.Mechanism)
	switch {
	case i < 0:
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		cause := fmt.Errorf("the client selected the mechanism %.32q; this listener offers %v", req.Mechanism, resp.SupportedMechanisms)
		return saslStep{response: resp, err: &SASLError{Cause: cause}}
	case s.session != nil && req.Mechanism != s.selected:
		message := fmt.Sprintf("SASL mechanism '%s' requested by client is not supported for re-authentication of mechanism '%s'", req.Mechanism, s.selected)
		s.rejected = &SASLError{Message: message, Cause: errors.New(message)}
	}
	s.selected, s.rawTokens, s.exchange = cmp.Or(s.selected, req.Mechanism), req.Version == 0, s.offered[i].Begin()
	return saslStep{response: resp}
}

func (s *saslState) authenticate(ctx context.Context, now time.Time, req *kmsg.SASLAuthenticateRequest) saslStep {
	step := s.token(ctx, req.SASLAuthBytes)
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	resp.SASLAuthBytes, step.token = step.token, nil
	var rejection *SASLError
	switch {
	case errors.As(step.err, &rejection):
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new(cmp.Or(rejection.Message, s.invalidCredentials()))
	case step.err != nil:
		return step
	case step.session != nil && !step.session.Expires.IsZero():
		resp.SessionLifetimeMillis = max(step.session.Expires.Sub(now).Milliseconds(), 1) // 0 would mean unlimited
	}
	step.response = resp
	return step
}

// token passes a token to the mechanism.
func (s *saslState) token(ctx context.Context, token []byte) saslStep {
	if s.rejected != nil {
		return saslStep{err: s.rejected}
	}
	if len(token) > maxSASLBytes {
		return saslStep{err: &SASLError{Cause: fmt.Errorf("a token has %d bytes, %d allowed", len(token), maxSASLBytes)}}
	}
	response, session, err := s.exchange(ctx, token)
	switch {
	case errors.As(err, &s.rejected) && len(response) > 0:
		return saslStep{token: response}
	case err != nil:
		return saslStep{err: err}
	case session != nil && s.session != nil && session.Principal != s.session.Principal:
		from, to := s.session.Principal, session.Principal
		message := fmt.Sprintf("Cannot change principals during re-authentication from %s.%s: %s.%s", from.Type, from.Name, to.Type, to.Name)
		return saslStep{err: &SASLError{Message: message, Cause: errors.New(message)}}
	case session != nil:
		s.session, s.exchange = session, nil
	}
	return saslStep{token: append([]byte{}, response...), session: session}
}

func (s *saslState) invalidCredentials() string {
	during := "authentication"
	if s.session != nil {
		during = "re-authentication"
	}
	return fmt.Sprintf("Authentication failed during %s due to invalid credentials with SASL mechanism %s", during, s.selected)
}

// illegalSASLState returns the response to a request that is out of order, or nil if it is not part of the protocol.
func illegalSASLState(body kmsg.Request) kmsg.Response {
	resp := body.ResponseKind()
	switch r := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		r.ErrorCode = kerr.IllegalSaslState.Code
	case *kmsg.SASLHandshakeResponse:
		r.ErrorCode = kerr.IllegalSaslState.Code
	case *kmsg.SASLAuthenticateResponse:
		r.ErrorCode, r.ErrorMessage = kerr.IllegalSaslState.Code, new("SaslAuthenticate request received after successful authentication")
	default:
		return nil
	}
	return resp
}

func unexpectedRequest(key int16, when string) error {
	return &SASLError{Cause: fmt.Errorf("received %s %s; check the client's security.protocol", kmsg.NameForKey(key), when)}
}
