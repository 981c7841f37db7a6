package wire

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestMutedConnectionHoldsNoMemoryAndResumes(t *testing.T) {
	withBudgetedServer(t, func(t *testing.T, s *budgetedServer) {
		c := s.connect(produceOnWire(100))
		r := s.next()
		if want := int64(len(produceOnWire(100)) - 4); r.SizeBytes() != want {
			t.Errorf("the request has %d bytes, want %d", r.SizeBytes(), want)
		}
		const mute = 2 * DefaultIdleTimeout
		r.Mute(mute)
		r.Mute(time.Second)
		r.NoReply()
		go func() { _, _ = c.Write(produceOnWire(200_000)) }()
		s.advance(mute-time.Millisecond, 0)
		if n := reservedBytes(s.Server); n != 0 {
			t.Errorf("%d bytes are reserved", n)
		}
		s.advance(time.Millisecond, 1)
		s.next().NoReply()
	})
}

func TestMutedConnectionEndsImmediately(t *testing.T) {
	for _, reason := range []CloseReason{ClosedShutdown, ClosedRevoked, ClosedByClient} {
		var revoked atomic.Bool
		withSecuredServer(t, ServerConfig{Session: func(net.Conn) (Session, error) {
			return Session{Principal: alice, Check: failsWhen(&revoked)}, nil
		}}, func(t *testing.T, s *securedServer) {
			c, began := s.connect(), time.Now()
			c.send(1, describeCluster())
			r := s.requests.next(t)
			r.Mute(time.Hour)
			r.NoReply()
			if reason != ClosedByClient {
				c.send(2, describeCluster())
				synctest.Wait()
			}
			switch reason {
			case ClosedShutdown:
				if err := s.Shutdown(context.Background()); err != nil {
					t.Fatal(err)
				}
			case ClosedRevoked:
				revoked.Store(true)
				s.Revalidate()
			default:
				c.Close()
			}
			s.metrics.expectClosed(t, reason)
			if len(s.requests) > 0 || time.Since(began) > 0 {
				t.Errorf("%s: closed after %v and %d further requests", reason, time.Since(began), len(s.requests))
			}
		})
	}
}
