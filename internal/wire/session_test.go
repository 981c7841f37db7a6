package wire

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire/admission"
	"github.com/highwater-io/highwater/pkg/membudget"
)

// securedServer serves in-memory connections on a virtual clock. It has room for 2 connections, and for 16 that are
// authenticating.
type securedServer struct {
	*Server
	t        *testing.T
	metrics  *countingMetrics
	requests parked
	results  chan string
}

func withSecuredServer(t *testing.T, cfg ServerConfig, test func(*testing.T, *securedServer)) {
	synctest.Test(t, func(t *testing.T) {
		s := &securedServer{t: t, metrics: newCountingMetrics(), requests: make(parked, 16), results: make(chan string, 100)}
		budget := membudget.New(membudget.MinLimit).Clients
		budget.MaxConnections = 2
		cfg.Listener, cfg.Handler, cfg.Metrics, cfg.Gate = External, s.requests, s.metrics, admission.NewGate(budget)
		if cfg.Log == nil {
			cfg.Log = slog.New(slog.DiscardHandler)
		}
		cfg.OnAuthentication = func(mechanism string, err error) {
			if err == nil {
				s.results <- mechanism + " succeeded"
			} else {
				s.results <- mechanism + " failed"
			}
		}
		var err error
		if s.Server, err = NewServer(cfg); err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		test(t, s)
	})
}

func (s *securedServer) connect() *rawClient {
	client, server := net.Pipe()
	s.ServeConn(server)
	s.t.Cleanup(func() { client.Close() })
	synctest.Wait()
	return &rawClient{s.t, client, kmsg.NewRequestFormatter()}
}

// expectServed checks that the connection reaches the handler as the principal.
func (s *securedServer) expectServed(c *rawClient, principal string) {
	s.t.Helper()
	c.send(1, describeCluster())
	r := s.requests.next(s.t)
	r.NoReply()
	if r.Principal.String() != principal {
		s.t.Fatalf("served as %s, want %s", r.Principal, principal)
	}
}

// expectClosed checks that the connection ends without a further response, and that no request reached the handler.
func (s *securedServer) expectClosed(c *rawClient, reason CloseReason) {
	s.t.Helper()
	c.expectEOF()
	s.metrics.expectClosed(s.t, reason)
	if len(s.requests) > 0 {
		s.t.Fatal("a request reached the handler")
	}
}

func (s *securedServer) expectResults(want ...string) {
	s.t.Helper()
	synctest.Wait()
	var got []string
	for len(s.results) > 0 {
		got = append(got, <-s.results)
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("reported %q, want %q", got, want)
	}
}

var alice = Principal{Type: "User", Name: "alice"}

func failsWhen(revoked *atomic.Bool) func() error {
	return func() error {
		if revoked.Load() {
			return errors.New("revoked")
		}
		return nil
	}
}

func TestRevalidateClosesOnlyRevokedConnectionsEvenWithADelayedFetch(t *testing.T) {
	var revoked [2]atomic.Bool
	var connections atomic.Int32
	withSecuredServer(t, ServerConfig{Session: func(net.Conn) (Session, error) {
		return Session{Principal: alice, Check: failsWhen(&revoked[connections.Add(1)-1])}, nil
	}}, func(t *testing.T, s *securedServer) {
		first, second := s.connect(), s.connect()
		first.send(1, fetchRequest(12))
		fetch := s.requests.next(t)
		revoked[0].Store(true)
		s.Revalidate()
		if fetch.Context().Err() == nil {
			t.Fatal("the fetch outlived Revalidate")
		}
		fetch.Reply(kmsg.NewPtrFetchResponse())
		s.expectClosed(first, ClosedRevoked)
		s.expectServed(second, "User:alice")
		s.expectResults(" succeeded", " succeeded")
	})
}

func TestRevocationDuringAuthenticationIsNotMissed(t *testing.T) {
	var revoked atomic.Bool
	var server *Server
	withSecuredServer(t, ServerConfig{Session: func(net.Conn) (Session, error) {
		revoked.Store(true) // after the credential was verified, before the session is stored
		server.Revalidate()
		return Session{Principal: alice, Check: failsWhen(&revoked)}, nil
	}}, func(_ *testing.T, s *securedServer) {
		server = s.Server
		s.expectClosed(s.connect(), ClosedRevoked)
	})
}

func TestConnectionEndsWhenItsSessionExpires(t *testing.T) {
	withSecuredServer(t, ServerConfig{Session: func(net.Conn) (Session, error) {
		return Session{Principal: alice, Expires: time.Date(2000, 1, 1, 0, 1, 0, 0, time.UTC)}, nil
	}}, func(t *testing.T, s *securedServer) {
		c, began := s.connect(), time.Now()
		s.expectServed(c, "User:alice")
		s.expectClosed(c, ClosedExpired)
		if lived := time.Since(began); lived != time.Minute {
			t.Fatalf("the connection lived for %v", lived)
		}
		s.expectClosed(s.connect(), ClosedExpired)
	})
}

func TestSilentTLSClientsAreClosedAtTheDeadlineAndReported(t *testing.T) {
	rejections := make(chan Rejection, 100)
	cfg := ServerConfig{TLS: &tls.Config{}, OnRejection: func(r Rejection) { rejections <- r }}
	withSecuredServer(t, cfg, func(t *testing.T, s *securedServer) {
		s.connect().Close()
		s.metrics.expectClosed(t, ClosedByClient)
		s.expectResults()

		began := time.Now()
		var clients []*rawClient
		for range 16 {
			clients = append(clients, s.connect())
		}
		for _, c := range clients {
			s.expectClosed(c, ClosedAuthentication)
		}
		if waited := time.Since(began); waited != DefaultAuthenticationTimeout {
			t.Fatalf("closed after %v", waited)
		}
		synctest.Wait()
		if n, r := len(rejections), <-rejections; n != 16 || !strings.Contains(r.Err.Error(), "did not authenticate within 10s") {
			t.Fatalf("16 failures were reported as %d rejections, such as %+v", n, r)
		}
	})
}
