package replication

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/ident"
)

// leaseSession is a follower's session, with the requests that await a response.
type leaseSession struct {
	confirmed ident.Instant
	inFlight  []leaseRequest
}

type leaseRequest struct {
	sent ident.Instant
	// stay numbers the replica's stay in the session, or is 0 if the request lacks the replica.
	stay int
}

func (s *leaseSession) LastConfirmed() ident.Instant { return s.confirmed }

// Invariant CurrentFollower, and its converse: a follower that has heard from its leader sends no consumer away.
func TestLeaseIsValidExactlyWhileTheLeaderHasRecentlyConfirmedTheReplica(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var lease ReadLease
		var member *leaseSession
		now, confirmed, stay := ident.Instant(1), longAgo, 0
		sessions := rapid.SampledFrom([]*leaseSession{{}, {}})
		t.Repeat(map[string]func(*rapid.T){
			"wait": func(t *rapid.T) {
				now = now.Add(time.Duration(rapid.IntRange(0, 12).Draw(t, "time")) * time.Second / 2)
			},
			"join": func(t *rapid.T) {
				s := sessions.Draw(t, "session")
				lease.Join(now, s)
				if s != member {
					member, stay = s, stay+1
				}
			},
			"leave": func(t *rapid.T) {
				s := sessions.Draw(t, "session")
				lease.Leave(s)
				if s == member {
					member = nil
				}
			},
			"request": func(t *rapid.T) {
				s, request := sessions.Draw(t, "session"), leaseRequest{sent: now}
				if s == member {
					request.stay = stay
				}
				s.inFlight = append(s.inFlight, request)
			},
			"respond": func(t *rapid.T) {
				s := sessions.Draw(t, "session")
				if len(s.inFlight) == 0 {
					t.Skip()
				}
				i := rapid.IntRange(0, len(s.inFlight)-1).Draw(t, "lost before it")
				request := s.inFlight[i]
				s.inFlight, s.confirmed = s.inFlight[i+1:], request.sent
				if s == member && request.stay == stay {
					confirmed = max(confirmed, request.sent)
				}
			},
			"": func(t *rapid.T) {
				now++
				if want := now.Sub(confirmed) < ReadLeaseDuration; lease.Valid(now) != want {
					t.Fatalf("%v after the last confirmation, valid: %t", now.Sub(confirmed), !want)
				}
			},
		})
	})
}

type sessionReader struct{ last ident.Instant }

func (r *sessionReader) LastRequest() ident.Instant { return r.last }

// A consumer that a follower has sent back is not redirected to it again, although the follower is still in the ISR.
func TestLeaderNamesAFollowerOnlyWhileThatHoldsItsLease(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := newBench(Config{})
		b.racks("a", "b", "c")
		b.lead(1, 1, 2)
		var lease ReadLease
		session, reader := &leaseSession{}, &sessionReader{}
		lease.Join(b.now, session)
		inSession, lastSent := rapid.Bool().Draw(t, "in a session"), b.now
		for range rapid.IntRange(1, 20).Draw(t, "requests") {
			// The follower sends each request when it has the response to the previous one.
			b.now = b.now.Add(time.Duration(rapid.IntRange(1, 2000).Draw(t, "response time")) * time.Millisecond)
			session.confirmed, lastSent, reader.last = lastSent, b.now, b.now
			busy := rapid.Bool().Draw(t, "busy")
			if busy {
				b.produce(1, 1, 1)
			}
			if busy || !b.r.leader.isr.follower(2).waitsInSession() {
				b.fetchAt(2, b.log.end, 0)
			}
			if inSession {
				fetch := Fetch{Token: 11, Replica: 2, BrokerEpoch: 102, LeaderEpoch: 5, Offset: b.log.end}
				b.step(DelayFetch{Fetch: fetch, Seen: b.log.end, Reader: reader})
			}
			if result := b.consume(5, 0, "b"); result.Preferred != 2 || !lease.Valid(b.now) {
				t.Fatalf("a healthy follower is not used: %+v", result)
			}
		}
		for range 100 {
			b.now = b.now.Add(100 * time.Millisecond)
			if b.consume(5, 0, "b").Redirect && !lease.Valid(b.now) {
				t.Fatalf("%v after its last request, the leader names a follower whose lease has ended", b.now.Sub(lastSent))
			}
		}
	})
}

// A follower that is isolated from the quorum does not learn that it has left the ISR.
func TestFollowerBehindTheLeadersHighWatermarkSendsConsumersBack(t *testing.T) {
	b := followed()
	b.leaderResponds(30, 30)
	b.step(DelayFetch{Fetch: Fetch{Token: 7, Replica: -1, LeaderEpoch: 5, Offset: 30, LastFetchedEpoch: -1, Rack: "b"}, Seen: 30})
	b.leaderResponds(30, 31)
	woken := len(b.out.Wake)
	if result := b.consume(5, 30, "b"); woken != 1 || !result.Redirect || result.Preferred != 2 {
		t.Errorf("woke %d consumers, which get %+v", woken, result)
	}
}
