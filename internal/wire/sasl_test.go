package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
)

// scripted is a mechanism whose tokens state their own outcome.
func scripted(_ context.Context, token []byte) ([]byte, *Session, error) {
	switch outcome, name, _ := strings.Cut(string(token), " "); outcome {
	case "continue":
		return []byte("challenge"), nil, nil
	case "accept":
		return nil, &Session{Principal: Principal{Type: "User", Name: name}}, nil
	case "lease":
		return nil, &Session{Principal: Principal{Type: "User", Name: name}, Expires: time.Now().Add(time.Minute)}, nil
	case "explain":
		return []byte("why"), nil, &SASLError{Message: "explained", Cause: errors.New("for the log")}
	case "busy":
		return nil, nil, errors.New("try again")
	}
	return nil, nil, &SASLError{Cause: errors.New("for the log")}
}

var withSASL = ServerConfig{SASL: []SASLMechanism{
	{Name: "ONE", Begin: func() SASLExchange { return scripted }},
	{Name: "TWO", Begin: func() SASLExchange { return scripted }},
}}

func handshakeRequest(version int16, mechanism string) *kmsg.SASLHandshakeRequest {
	return &kmsg.SASLHandshakeRequest{Version: version, Mechanism: mechanism}
}

func tokenRequest(token string) *kmsg.SASLAuthenticateRequest {
	return &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte(token)}
}

func (c *rawClient) receive(req kmsg.Request) kmsg.Response {
	c.t.Helper()
	_, body := c.frame()
	resp := req.ResponseKind()
	if _, err := ParseResponse(append(make([]byte, 4), body...), resp); err != nil {
		c.t.Fatal(err)
	}
	return resp
}

func (c *rawClient) handshake(version int16, mechanism string, want *kerr.Error) *kmsg.SASLHandshakeResponse {
	c.t.Helper()
	req := handshakeRequest(version, mechanism)
	c.send(1, req)
	resp := c.receive(req).(*kmsg.SASLHandshakeResponse)
	if got := kerr.TypedErrorForCode(resp.ErrorCode); got != want {
		c.t.Fatalf("SaslHandshake: got %v, want %v", got, want)
	}
	return resp
}

func (c *rawClient) token(token string, want *kerr.Error, message string) *kmsg.SASLAuthenticateResponse {
	c.t.Helper()
	req := tokenRequest(token)
	c.send(1, req)
	resp := c.receive(req).(*kmsg.SASLAuthenticateResponse)
	if got := kerr.TypedErrorForCode(resp.ErrorCode); got != want || want != nil && *resp.ErrorMessage != message {
		c.t.Fatalf("SaslAuthenticate: got %v in %+v, want %v: %s", got, resp, want, message)
	}
	return resp
}

func (s *securedServer) login(token string) *rawClient {
	c := s.connect()
	c.handshake(1, "ONE", nil)
	c.token(token, nil, "")
	return c
}

func sizePrefixed(token string) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(token))), token...)
}

const (
	invalidCredentials = "Authentication failed during authentication due to invalid credentials with SASL mechanism ONE"
	alreadyDone        = "SaslAuthenticate request received after successful authentication"
)

func TestSASLExchangeSetsThePrincipalAndKeepsPipelinedRequests(t *testing.T) {
	withSecuredServer(t, withSASL, func(t *testing.T, s *securedServer) {
		c := s.connect()
		for version, want := range []*kerr.Error{nil, kerr.UnsupportedVersion} {
			c.send(1, &kmsg.ApiVersionsRequest{Version: int16(version * 99)})
			if resp := c.receive(&kmsg.ApiVersionsRequest{}).(*kmsg.ApiVersionsResponse); kerr.TypedErrorForCode(resp.ErrorCode) != want {
				t.Fatalf("ApiVersions: got %+v, want %v", resp, want)
			}
		}
		if resp := c.handshake(1, "ONE", nil); !slices.Equal(resp.SupportedMechanisms, []string{"ONE", "TWO"}) {
			t.Fatalf("offered %v", resp.SupportedMechanisms)
		}
		if resp := c.token("continue", nil, ""); string(resp.SASLAuthBytes) != "challenge" {
			t.Fatalf("got the challenge %q", resp.SASLAuthBytes)
		}
		if n := reservedBytes(s.Server); n != 0 {
			t.Fatalf("an unauthenticated connection holds %d bytes", n)
		}
		last := tokenRequest("accept alice")
		go func() { _, _ = c.Write(slices.Concat(onWire(last), onWire(describeCluster()))) }()
		if resp := c.receive(last).(*kmsg.SASLAuthenticateResponse); resp.ErrorCode != 0 || resp.SessionLifetimeMillis != 0 {
			t.Fatalf("got %+v", resp)
		}
		s.requests.next(t).NoReply()
		virtualtime.Sleep(2 * DefaultAuthenticationTimeout)
		c.handshake(1, "ONE", kerr.IllegalSaslState) // the session has no lifetime
		c.token("accept bob", kerr.IllegalSaslState, alreadyDone)
		s.expectServed(c, "User:alice")
		s.expectResults("ONE succeeded")
	})
}

func TestHandshakeVersion0ExchangesRawTokens(t *testing.T) {
	withSecuredServer(t, withSASL, func(t *testing.T, s *securedServer) {
		c := s.connect()
		c.handshake(0, "TWO", nil)
		for _, step := range [][2]string{{"continue", "challenge"}, {"accept alice", ""}} {
			_, _ = c.Write(sizePrefixed(step[0]))
			want := sizePrefixed(step[1])
			got := make([]byte, len(want))
			if _, err := io.ReadFull(c, got); err != nil || !slices.Equal(got, want) {
				t.Fatalf("got %q, %v; want %q", got, err, want)
			}
		}
		s.expectServed(c, "User:alice")

		c = s.connect()
		c.handshake(0, "TWO", nil)
		_, _ = c.Write(sizePrefixed("wrong"))
		s.expectClosed(c, ClosedAuthentication)
	})
}

func TestRejectionArrivesBeforeTheConnectionCloses(t *testing.T) {
	withSecuredServer(t, withSASL, func(t *testing.T, s *securedServer) {
		c := s.connect()
		c.handshake(1, "ONE", nil)
		c.token("wrong", kerr.SaslAuthenticationFailed, invalidCredentials)
		rejectedAt := time.Now()
		s.expectClosed(c, ClosedAuthentication)
		if open := time.Since(rejectedAt); open != rejectionLinger {
			t.Fatalf("closed %v of virtual time after the response, want %v", open, rejectionLinger)
		}
	})
}

func TestFailedAuthenticationClosesTheConnection(t *testing.T) {
	const rejected = failedAuthenticationDelay + rejectionLinger
	afterHandshake := func(play func(*rawClient)) func(*rawClient) {
		return func(c *rawClient) { c.handshake(1, "ONE", nil); play(c) }
	}
	for name, test := range map[string]struct {
		play   func(*rawClient)
		result string
		takes  time.Duration
	}{
		"unknown mechanism":      {func(c *rawClient) { c.handshake(1, "one", kerr.UnsupportedSaslMechanism) }, " failed", rejected},
		"request first":          {func(c *rawClient) { c.send(1, describeCluster()) }, " failed", rejected},
		"token before handshake": {func(c *rawClient) { c.send(1, tokenRequest("accept alice")) }, " failed", rejected},
		"oversized":              {func(c *rawClient) { _, _ = c.Write([]byte{0, 0, 0x40, 1}) }, " failed", 0},
		"negative size":          {func(c *rawClient) { _, _ = c.Write([]byte{0xff, 0, 0, 0}) }, " failed", 0},
		"endless ApiVersions": {func(c *rawClient) {
			for range maxSASLMessages {
				c.send(1, &kmsg.ApiVersionsRequest{})
				c.frame()
			}
		}, " failed", 0},
		"slow client": {func(c *rawClient) {
			virtualtime.Sleep(DefaultAuthenticationTimeout - time.Second)
			c.handshake(1, "ONE", nil)
		}, "ONE failed", DefaultAuthenticationTimeout},
		"wrong credentials": {afterHandshake(func(c *rawClient) {
			c.token("wrong", kerr.SaslAuthenticationFailed, invalidCredentials)
		}), "ONE failed", rejected},
		"no second try after an error challenge": {afterHandshake(func(c *rawClient) {
			c.token("explain", nil, "")
			c.token("accept alice", kerr.SaslAuthenticationFailed, "explained")
		}), "ONE failed", rejected},
		"transient error": {afterHandshake(func(c *rawClient) { c.send(1, tokenRequest("busy")) }), "ONE failed", 0},
		"second handshake": {afterHandshake(func(c *rawClient) {
			c.handshake(1, "ONE", kerr.IllegalSaslState)
		}), "ONE failed", rejected},
		"request during the exchange": {afterHandshake(func(c *rawClient) { c.send(1, describeCluster()) }), "ONE failed", rejected},
	} {
		t.Run(name, func(t *testing.T) {
			withSecuredServer(t, withSASL, func(t *testing.T, s *securedServer) {
				c, began := s.connect(), time.Now()
				test.play(c)
				s.expectClosed(c, ClosedAuthentication)
				s.expectResults(test.result)
				if took := time.Since(began); took != test.takes {
					t.Fatalf("closed after %v of virtual time, want %v", took, test.takes)
				}
			})
		})
	}
}

func TestReauthenticationExtendsTheSessionBehindADelayedFetch(t *testing.T) {
	withSecuredServer(t, withSASL, func(t *testing.T, s *securedServer) {
		c, began := s.login("lease alice"), time.Now()
		virtualtime.Sleep(50 * time.Second)
		c.send(1, fetchRequest(12), handshakeRequest(1, "ONE"))
		s.requests.next(t).Reply(kmsg.NewPtrFetchResponse())
		c.receive(fetchRequest(12))
		c.receive(handshakeRequest(1, "ONE"))
		if resp := c.token("lease alice", nil, ""); resp.SessionLifetimeMillis != 60_000 {
			t.Fatalf("the session lasts %d ms", resp.SessionLifetimeMillis)
		}
		c.handshake(1, "ONE", kerr.IllegalSaslState) // within 1 s
		virtualtime.Sleep(50 * time.Second)
		s.expectServed(c, "User:alice")
		s.expectClosed(c, ClosedExpired)
		if lived := time.Since(began); lived != 110*time.Second {
			t.Fatalf("the connection lived for %v", lived)
		}
		s.expectResults("ONE succeeded", "ONE succeeded")
	})
}

func TestFailedReauthenticationClosesTheConnection(t *testing.T) {
	for name, test := range map[string]struct {
		mechanism string
		play      func(*rawClient)
	}{
		"other principal": {"ONE", func(c *rawClient) {
			c.token("lease bob", kerr.SaslAuthenticationFailed, "Cannot change principals during re-authentication from User.alice: User.bob")
		}},
		"other mechanism": {"TWO", func(c *rawClient) {
			c.token("lease alice", kerr.SaslAuthenticationFailed, "SASL mechanism 'TWO' requested by client is not supported for re-authentication of mechanism 'ONE'")
		}},
		"wrong credentials": {"ONE", func(c *rawClient) {
			c.token("wrong", kerr.SaslAuthenticationFailed, strings.Replace(invalidCredentials, "during ", "during re-", 1))
		}},
		"error challenge": {"ONE", func(c *rawClient) {
			c.token("explain", nil, "")
			c.token("\x01", kerr.SaslAuthenticationFailed, "explained")
		}},
		"other request": {"ONE", func(c *rawClient) { c.send(1, describeCluster()) }},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, rejections := withSASL, make(chan Rejection, 2)
			cfg.OnRejection = func(r Rejection) { rejections <- r }
			withSecuredServer(t, cfg, func(t *testing.T, s *securedServer) {
				c := s.login("lease alice")
				c.handshake(1, test.mechanism, nil)
				test.play(c)
				s.expectClosed(c, ClosedAuthentication)
				s.expectResults("ONE succeeded", "ONE failed")
				if synctest.Wait(); len(rejections) != 1 || (<-rejections).Principal.Name != "alice" {
					t.Error("the failure is not reported once, with the session's principal")
				}
			})
		})
	}
}

func TestSASLRequestsAreIllegalWithoutSASL(t *testing.T) {
	withSecuredServer(t, ServerConfig{}, func(_ *testing.T, s *securedServer) {
		c := s.connect()
		c.handshake(1, "PLAIN", kerr.IllegalSaslState)
		c.token("accept alice", kerr.IllegalSaslState, alreadyDone)
		s.expectServed(c, "User:ANONYMOUS")
		s.expectResults()
	})
}

func TestUnauthenticatedConnectionsDisplaceOnlyEachOther(t *testing.T) {
	withSecuredServer(t, withSASL, func(t *testing.T, s *securedServer) {
		idle := s.login("accept alice")
		for range 16 {
			s.connect()
		}
		s.expectClosed(s.connect(), ClosedOverloaded)
		virtualtime.Sleep(5 * time.Second)
		s.expectServed(s.login("accept bob"), "User:bob")
		s.metrics.expectClosed(t, ClosedOverloaded)
		s.expectServed(idle, "User:alice")
	})
}

func TestDisplacedConnectionKeepsItsRejectionAsTheCause(t *testing.T) {
	withSecuredServer(t, withSASL, func(t *testing.T, s *securedServer) {
		c := s.connect()
		c.handshake(1, "ONE", nil)
		virtualtime.Sleep(5 * time.Second)
		for range 15 {
			s.connect()
		}
		c.token("wrong", kerr.SaslAuthenticationFailed, invalidCredentials)
		synctest.Wait()
		displacedAt := time.Now()
		s.connect()
		s.expectClosed(c, ClosedAuthentication)
		if open := time.Since(displacedAt); open != 0 {
			t.Fatalf("the displaced connection stayed open for %v", open)
		}
	})
}

// FuzzSASLConnection checks that no sequence of bytes reaches the handler without a token that the mechanism accepts,
// or changes the principal afterwards, and that the connection ends and returns its memory.
func FuzzSASLConnection(f *testing.F) {
	script := func(requests ...kmsg.Request) (b []byte) {
		for _, req := range requests {
			b = append(b, onWire(req)...)
		}
		return b
	}
	versions := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "a", ClientSoftwareVersion: "1"}
	f.Add(script(versions, handshakeRequest(1, "ONE"), tokenRequest("continue"), tokenRequest("accept alice"), describeCluster()))
	f.Add(script(handshakeRequest(1, "ONE"), tokenRequest("lease alice"), describeCluster(), handshakeRequest(1, "ONE"), tokenRequest("lease bob"), describeCluster()))
	f.Add(script(handshakeRequest(1, "TWO"), tokenRequest("explain"), tokenRequest("\x01"), describeCluster()))
	f.Add(slices.Concat(script(handshakeRequest(0, "ONE")), sizePrefixed("accept alice"), script(describeCluster())))
	f.Add(script(&kmsg.ApiVersionsRequest{Version: 99}, tokenRequest("wrong"), fetchRequest(12)))
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	f.Fuzz(func(t *testing.T, input []byte) {
		withSecuredServer(t, withSASL, func(t *testing.T, s *securedServer) {
			c := s.connect()
			go func() { _, _ = c.Write(input) }()
			go func() { _, _ = io.Copy(io.Discard, c) }()
			var first *Principal
			for len(s.metrics.closed) == 0 || len(s.requests) > 0 {
				select {
				case r := <-s.requests:
					if first == nil {
						first = &r.Principal
					}
					if text := string(input); r.Principal != *first || !strings.Contains(text, "accept") && !strings.Contains(text, "lease") {
						t.Errorf("a request was served as %s; the first as %s", r.Principal, first)
					}
					r.NoReply()
				case <-time.After(time.Minute):
				}
			}
			synctest.Wait()
			if n := reservedBytes(s.Server); n != 0 {
				t.Errorf("%d bytes are still reserved", n)
			}
		})
	})
}
