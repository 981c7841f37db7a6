package kafkaapi

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// sessionTest is a fetch session on a broker that leads all partitions of a topic.
type sessionTest struct {
	*testBroker
	session *nodetest.Session
}

func newSessionTest(t testing.TB, partitions int, replica int32) *sessionTest {
	b := newTestBroker(t)
	return &sessionTest{b, b.OpenSession(partitions, replica)}
}

// looked is how many partitions the session has looked at.
func (s *sessionTest) looked(t testing.TB) uint64 {
	t.Helper()
	s.fetch.sessions.mu.Lock()
	cached := s.fetch.sessions.cache.Get(s.session.ID)
	s.fetch.sessions.mu.Unlock()
	if cached == nil {
		t.Fatal("no such session")
	}
	cached.Session.mu.Lock()
	defer cached.Session.mu.Unlock()
	return cached.Session.parts.Evaluations
}

func TestFetchInASessionCostsWhatHasNewsWhateverItsSize(t *testing.T) {
	for _, replica := range []int32{-1, 1} {
		for _, partitions := range []int{10, 300} {
			t.Run(fmt.Sprintf("replica %d, %d partitions", replica, partitions), func(t *testing.T) {
				s := newSessionTest(t, partitions, replica)
				before := s.looked(t)
				if parts := nodetest.FetchedPartitions(t, <-s.Send(t.Context(), s.session.Request(0, nil))); len(parts) != 0 || s.looked(t) != before {
					t.Fatalf("nothing is new: %d partitions answered, %d looked at", len(parts), s.looked(t)-before)
				}
				answers := s.Send(t.Context(), s.session.Request(time.Hour, nil))
				s.MustWrite("orders", 7, nodetest.OrdersID, "v")
				if parts := nodetest.FetchedPartitions(t, <-answers); len(parts) != 1 || len(parts[7].RecordBatches) == 0 {
					t.Fatalf("one has records: %v", parts)
				}
				if n := s.looked(t) - before; n > 2 { // the request may have come before or after the record
					t.Fatalf("one has records: %d looked at", n)
				}
				before = s.looked(t)
				parts := nodetest.FetchedPartitions(t, <-s.Send(t.Context(), s.session.Request(0, map[int32]int64{7: 1})))
				if p, ok := parts[7]; len(parts) != 1 || !ok || len(p.RecordBatches) != 0 {
					t.Fatalf("the follower's or consumer's next question: %v", parts)
				}
				if n := s.looked(t) - before; n != 1 {
					t.Fatalf("one question: %d looked at", n)
				}
			})
		}
	}
}

// withAndWithoutWait runs a test for requests that are answered at once, and for those that are held back as a follower's.
func withAndWithoutWait(t *testing.T, test func(t *testing.T, wait time.Duration)) {
	for _, wait := range []time.Duration{0, config.DefaultTiming().FetchMaxWait} {
		t.Run(wait.String(), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, wait) }) })
	}
}

// poll makes the session's next request and lists what is answered.
func (s *sessionTest) poll(wait time.Duration, offsets map[int32]int64) map[int32]kmsg.FetchResponseTopicPartition {
	s.T.Helper()
	return nodetest.FetchedPartitions(s.T, <-s.Send(s.T.Context(), s.session.Request(wait, offsets)))
}

// fetchAs is a follower's fetch outside of the session.
func (s *sessionTest) fetchAs(replica int32, offsets ...int64) {
	req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, offsets...)
	wire.SetFetchReplica(req, replica, 100+int64(replica))
	<-s.Send(s.T.Context(), req)
}

// A high watermark that moves wakes no follower, but the next answer tells it.
func TestSessionTellsAHighWatermarkThatMoved(t *testing.T) {
	withAndWithoutWait(t, func(t *testing.T, wait time.Duration) {
		s := newSessionTest(t, 3, 1)
		s.MustWrite("orders", 2, nodetest.OrdersID, "v")
		s.poll(wait, nil)
		if p := s.poll(wait, map[int32]int64{2: 1})[2]; p.HighWatermark != 0 {
			t.Fatalf("before the other follower has it: %+v", p)
		}
		s.fetchAs(2, 0, 0, 1)
		parts := s.poll(wait, nil)
		if p := parts[2]; len(parts) != 1 || p.HighWatermark != 1 || len(p.RecordBatches) != 0 {
			t.Fatalf("%+v", parts)
		}
	})
}

func TestSessionAnswersOnceAboutAnIdlePartitionThatIsAddedToIt(t *testing.T) {
	withAndWithoutWait(t, func(t *testing.T, wait time.Duration) {
		s := newSessionTest(t, 3, 1)
		s.session.Establish(t, 1)
		if _, ok := s.poll(wait, map[int32]int64{2: 0})[2]; !ok {
			t.Fatal("no answer")
		}
		before := s.looked(t)
		if parts := s.poll(wait, nil); len(parts) != 0 || s.looked(t) != before {
			t.Fatalf("afterwards %d partitions are answered, %d looked at", len(parts), s.looked(t)-before)
		}
	})
}

// A replica that joins the ISR changes its lane, and a request of the old one may reach the partition after the new one's.
func TestLateFetchOfAnotherSessionDoesNotHoldTheHighWatermarkForGood(t *testing.T) {
	withAndWithoutWait(t, func(t *testing.T, wait time.Duration) {
		s := newSessionTest(t, 1, 1)
		s.MustWrite("orders", 0, nodetest.OrdersID, "v")
		s.poll(wait, map[int32]int64{0: 1})
		waiting := s.Send(t.Context(), s.session.Request(wait, nil))
		synctest.Wait()
		began := time.Now()
		s.fetchAs(1, 0)
		s.fetchAs(2, 1)
		if <-waiting; time.Since(began) != 0 {
			t.Errorf("the follower can say again where it is only after %s", time.Since(began))
		}
		if p := s.poll(wait, nil)[0]; p.HighWatermark != 1 {
			t.Fatalf("all have the record: %+v", p)
		}
	})
}

// KAFKA-9338 on a node: the request that waits, and every later one, hears that the leader epoch is over.
func TestSessionHearsOfANewLeaderEpoch(t *testing.T) {
	s := newSessionTest(t, 4, 1)
	answers := s.Send(t.Context(), s.session.Request(time.Hour, nil))
	s.Apply(&metadata.PartitionChangeRecord{PartitionID: 3, TopicID: nodetest.OrdersID, Leader: 0})
	for range 2 {
		if parts := nodetest.FetchedPartitions(t, <-answers); len(parts) != 1 || parts[3].ErrorCode != kerr.FencedLeaderEpoch.Code {
			t.Fatalf("%+v", parts)
		}
		answers = s.Send(t.Context(), s.session.Request(time.Hour, nil))
	}
}

func TestSessionsAreRefusedByKafkasRules(t *testing.T) {
	s := newSessionTest(t, 2, -1)
	code := func(change func(*kmsg.FetchRequest)) int16 {
		t.Helper()
		req := s.session.Request(0, nil)
		s.session.Epoch--
		change(req)
		return (<-s.Send(t.Context(), req)).(*kmsg.FetchResponse).ErrorCode
	}
	for _, c := range []struct {
		name   string
		change func(*kmsg.FetchRequest)
		want   *kerr.Error
	}{
		{"another id", func(r *kmsg.FetchRequest) { r.SessionID++ }, kerr.FetchSessionIDNotFound},
		{"no id", func(r *kmsg.FetchRequest) { r.SessionID = 0 }, kerr.FetchSessionIDNotFound},
		{"a follower goes on with a consumer's", func(r *kmsg.FetchRequest) { wire.SetFetchReplica(r, 1, 101) }, kerr.FetchSessionIDNotFound},
		{"an epoch before", func(r *kmsg.FetchRequest) { r.SessionEpoch = 2; s.session.Epoch = 1 }, kerr.InvalidFetchSessionEpoch},
		{"an epoch ahead", func(r *kmsg.FetchRequest) { r.SessionEpoch += 5 }, kerr.InvalidFetchSessionEpoch},
		{"names instead of ids", func(r *kmsg.FetchRequest) { r.Version = 12 }, kerr.FetchSessionTopicIDError},
	} {
		if got := code(c.change); got != c.want.Code {
			t.Errorf("%s: code %d, want %v", c.name, got, c.want)
		}
	}
	if got := code(func(*kmsg.FetchRequest) {}); got != 0 {
		t.Fatalf("the session is spoilt: %d", got)
	}
}

func TestEndedSessionLeavesNothingParked(t *testing.T) {
	parkedAt := func(s *sessionTest) (n int) {
		for index := range int32(3) {
			n += s.hostedReplica(nodetest.OrdersID, index).DelayedFetches()
		}
		return n
	}
	for name, end := range map[string]func(*sessionTest){
		"a final request": func(s *sessionTest) {
			req := s.session.Request(0, map[int32]int64{0: 0})
			req.SessionEpoch = -1
			if answer := (<-s.Send(t.Context(), req)).(*kmsg.FetchResponse); answer.SessionID != 0 || answer.ErrorCode != 0 {
				t.Fatalf("session %d, code %d", answer.SessionID, answer.ErrorCode)
			}
		},
		"all partitions forgotten": func(s *sessionTest) {
			req := s.session.Request(time.Hour, nil)
			topic := kmsg.NewFetchRequestForgottenTopic()
			topic.TopicID, topic.Partitions = nodetest.OrdersID, []int32{0, 1, 2}
			req.ForgottenTopics = append(req.ForgottenTopics, topic)
			if answer := (<-s.Send(t.Context(), req)).(*kmsg.FetchResponse); answer.SessionID != 0 || answer.ErrorCode != 0 {
				t.Fatalf("session %d, code %d", answer.SessionID, answer.ErrorCode)
			}
		},
		"another one in its place": func(s *sessionTest) {
			waiting := s.Send(t.Context(), s.session.Request(time.Hour, nil))
			s.fetch.sessions.cache.Slots = 1
			s.fetch.sessions.cache.Eviction = -time.Second
			other := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)
			other.SessionEpoch = 0
			answer := (<-s.Send(t.Context(), other)).(*kmsg.FetchResponse)
			if answer.SessionID == 0 || answer.SessionID == s.session.ID {
				t.Fatalf("session %d", answer.SessionID)
			}
			if got := (<-waiting).(*kmsg.FetchResponse).ErrorCode; got != kerr.FetchSessionIDNotFound.Code {
				t.Fatalf("the one that waited: %d", got)
			}
			final := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)
			final.SessionID, final.SessionEpoch = answer.SessionID, -1
			<-s.Send(t.Context(), final)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSessionTest(t, 3, -1)
			if n := parkedAt(s); n != 3 {
				t.Fatalf("%d parked", n)
			}
			end(s)
			nodetest.Eventually(t, "nothing is parked", func() bool { return parkedAt(s) == 0 })
			if got := (<-s.Send(t.Context(), s.session.Request(0, nil))).(*kmsg.FetchResponse).ErrorCode; got != kerr.FetchSessionIDNotFound.Code {
				t.Fatalf("code %d", got)
			}
		})
	}
}

// A request that asks something new does not wait for the one before: that is answered at once, and says nothing.
func TestNextRequestOfASessionOvertakesTheOneThatWaits(t *testing.T) {
	s := newSessionTest(t, 3, 1)
	s.MustWrite("orders", 0, nodetest.OrdersID, "v")
	if parts := nodetest.FetchedPartitions(t, <-s.Send(t.Context(), s.session.Request(0, map[int32]int64{0: 1}))); len(parts) != 1 {
		t.Fatalf("%v", parts)
	}
	waiting := s.Send(t.Context(), s.session.Request(time.Hour, nil))
	next := s.Send(t.Context(), s.session.Request(time.Hour, map[int32]int64{0: 0}))
	if got := (<-waiting).(*kmsg.FetchResponse); got.ErrorCode != kerr.InvalidFetchSessionEpoch.Code || len(got.Topics) != 0 {
		t.Fatalf("code %d", got.ErrorCode)
	}
	if p := nodetest.FetchedPartitions(t, <-next)[0]; len(p.RecordBatches) == 0 {
		t.Fatalf("%+v", p)
	}
}

// What is asked for is resolved by today's metadata each time.
func TestSessionFollowsATopicThatIsMadeAnew(t *testing.T) {
	b := newFetchTest(t)
	req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)
	req.Version, req.SessionEpoch = 12, 0
	req.Topics[0].Topic, req.Topics[0].TopicID = "orders", [16]byte{}
	resp := (<-b.Send(t.Context(), req)).(*kmsg.FetchResponse)
	next := func() map[int32]kmsg.FetchResponseTopicPartition {
		r := nodetest.FetchRequest(nodetest.OrdersID, time.Hour, 1)
		resp.ThrottleMillis++ // counts the requests
		r.Version, r.SessionID, r.SessionEpoch = 12, resp.SessionID, resp.ThrottleMillis
		return nodetest.FetchedPartitions(t, <-b.Send(t.Context(), r))
	}
	b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
	if p := next()[0]; p.ErrorCode != kerr.UnknownTopicOrPartition.Code {
		t.Fatalf("%+v", p)
	}
	anew := ident.UUID{0: 3, 15: 2}
	b.Apply(nodetest.TopicRecords("orders", anew, 1, nil)...)
	b.MustWrite("orders", 0, anew, "v")
	if p := next()[0]; p.ErrorCode != 0 || len(p.RecordBatches) == 0 {
		t.Fatalf("%+v", p)
	}
}

// A topic that is made anew counts its waiting readers from the start: none of them takes the place of another one for
// its own of before.
func TestReadersOfATopicThatIsMadeAnewKeepTheirPlaces(t *testing.T) {
	b := newFetchTest(t)
	var readers [2]struct{ id, epoch int32 }
	next := func(i int) map[int32]kmsg.FetchResponseTopicPartition {
		r := nodetest.FetchRequest(nodetest.OrdersID, 0, 1)
		r.Version, r.SessionID, r.SessionEpoch = 12, readers[i].id, readers[i].epoch
		readers[i].epoch++
		return nodetest.FetchedPartitions(t, <-b.Send(t.Context(), r))
	}
	for i := range readers {
		req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)
		req.Version, req.SessionEpoch = 12, 0
		req.Topics[0].Topic, req.Topics[0].TopicID = "orders", [16]byte{}
		readers[i].id, readers[i].epoch = (<-b.Send(t.Context(), req)).(*kmsg.FetchResponse).SessionID, 1
	}
	b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
	next(0)
	next(1)
	anew := ident.UUID{0: 3, 15: 2}
	b.Apply(nodetest.TopicRecords("orders", anew, 1, nil)...)
	next(1) // which waits first this time
	next(0)
	b.MustWrite("orders", 0, anew, "v")
	for i := range readers {
		if p := next(i)[0]; p.ErrorCode != 0 || len(p.RecordBatches) == 0 {
			t.Errorf("reader %d is not told of the record: %+v", i, p)
		}
	}
}

// BenchmarkSessionFetch is one request of a consumer's session of which one partition has a new record: the record, the
// request that gets it and the one that asks behind it.
func BenchmarkSessionFetch(b *testing.B) {
	records := batch.NewBuilder(0, -1, 1000).Append(nil, []byte("v")).Build()
	for _, partitions := range []int{10, 1000, 10_000} {
		b.Run(fmt.Sprintf("%dPartitions", partitions), func(b *testing.B) {
			s := newSessionTest(b, partitions, -1)
			looked, offset := s.looked(b), int64(0)
			b.ReportAllocs()
			b.ResetTimer()
			for range b.N {
				b.StopTimer()
				if p := s.WriteBatch("orders", 7, nodetest.OrdersID, slices.Clone(records)); p.ErrorCode != 0 {
					b.Fatal(p.ErrorCode)
				}
				b.StartTimer()
				parts := nodetest.FetchedPartitions(b, <-s.Send(b.Context(), s.session.Request(0, map[int32]int64{7: offset})))
				if len(parts) != 1 || len(parts[7].RecordBatches) == 0 {
					b.Fatalf("%v", parts)
				}
				offset++
			}
			b.ReportMetric(float64(s.looked(b)-looked)/float64(b.N), "looked/op")
		})
	}
}

var _ replication.Reader = (*fetchReader)(nil)
