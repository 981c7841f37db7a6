package node

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/vfs"
	"github.com/highwater-io/highwater/pkg/wire"
)

// sessionTest is a reader with a session at a broker that leads all partitions of a topic.
type sessionTest struct {
	*testBroker
	replica     int32
	id, epoch   int32
	brokerEpoch int64
}

// newSessionTest makes the session with a full fetch of all partitions at offset 0.
func newSessionTest(t testing.TB, partitions int, replica int32) *sessionTest {
	b := newTestBroker(t, vfs.NewMem())
	b.register(1, 2)
	b.apply(topicRecords("orders", ordersID, int32(partitions), func(p *metadata.PartitionRecord) {
		p.Replicas, p.ISR = []ident.NodeID{0, 1, 2}, []ident.NodeID{0}
		p.Directories = []ident.UUID{testUUID(9, 0), testUUID(9, 1), testUUID(9, 2)}
		if replica == 1 {
			p.ISR = []ident.NodeID{0, 2}
		}
	})...)
	s := &sessionTest{testBroker: b, replica: replica, brokerEpoch: -1}
	if replica >= 0 {
		s.brokerEpoch = 100 + int64(replica)
	}
	s.establish(t, partitions)
	return s
}

func (s *sessionTest) establish(t testing.TB, partitions int) {
	t.Helper()
	req := fetchRequest(ordersID, 0, 1, make([]int64, partitions)...)
	wire.SetFetchReplica(req, s.replica, s.brokerEpoch)
	req.SessionID, req.SessionEpoch = 0, 0
	for i := range req.Topics[0].Partitions {
		req.Topics[0].Partitions[i].CurrentLeaderEpoch = 1
	}
	answer := (<-s.ask(t.Context(), s.fetch, req)).(*kmsg.FetchResponse)
	if answer.ErrorCode != 0 || answer.SessionID == 0 || len(answer.Topics[0].Partitions) != partitions {
		t.Fatalf("code %d, session %d", answer.ErrorCode, answer.SessionID)
	}
	s.id, s.epoch = answer.SessionID, 1
}

// request is the next one of the session, which asks for the given offsets of some partitions anew.
func (s *sessionTest) request(wait time.Duration, offsets map[int32]int64) *kmsg.FetchRequest {
	req := fetchRequest(ordersID, wait, 1)
	wire.SetFetchReplica(req, s.replica, s.brokerEpoch)
	req.SessionID, req.SessionEpoch = s.id, s.epoch
	s.epoch++
	if len(offsets) > 0 {
		topic := kmsg.NewFetchRequestTopic()
		topic.TopicID = ordersID
		for index, offset := range offsets {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition, p.FetchOffset, p.CurrentLeaderEpoch, p.PartitionMaxBytes = index, offset, 1, 1<<20
			topic.Partitions = append(topic.Partitions, p)
		}
		req.Topics = append(req.Topics, topic)
	}
	return req
}

// answered lists the partitions of an answer without an error for the whole.
func answered(t testing.TB, answer kmsg.Response) map[int32]kmsg.FetchResponseTopicPartition {
	t.Helper()
	resp := answer.(*kmsg.FetchResponse)
	if resp.ErrorCode != 0 {
		t.Fatalf("code %d", resp.ErrorCode)
	}
	parts := map[int32]kmsg.FetchResponseTopicPartition{}
	for i := range resp.Topics {
		for _, p := range resp.Topics[i].Partitions {
			parts[p.Partition] = p
		}
	}
	return parts
}

// looked is how many partitions the session has looked at.
func (s *sessionTest) looked(t testing.TB) uint64 {
	t.Helper()
	s.sessions.mu.Lock()
	cached := s.sessions.cache.Get(s.id)
	s.sessions.mu.Unlock()
	if cached == nil {
		t.Fatal("no such session")
	}
	cached.Session.mu.Lock()
	defer cached.Session.mu.Unlock()
	return cached.Session.parts.Looked
}

func TestFetchInASessionCostsWhatHasNewsWhateverItsSize(t *testing.T) {
	for _, replica := range []int32{-1, 1} {
		for _, partitions := range []int{10, 300} {
			t.Run(fmt.Sprintf("replica %d, %d partitions", replica, partitions), func(t *testing.T) {
				s := newSessionTest(t, partitions, replica)
				before := s.looked(t)
				if parts := answered(t, <-s.ask(t.Context(), s.fetch, s.request(0, nil))); len(parts) != 0 || s.looked(t) != before {
					t.Fatalf("nothing is new: %d partitions answered, %d looked at", len(parts), s.looked(t)-before)
				}
				answers := s.ask(t.Context(), s.fetch, s.request(time.Hour, nil))
				s.mustWrite("orders", 7, ordersID, "v")
				if parts := answered(t, <-answers); len(parts) != 1 || len(parts[7].RecordBatches) == 0 {
					t.Fatalf("one has records: %v", parts)
				}
				if n := s.looked(t) - before; n > 2 { // the request may have come before or after the record
					t.Fatalf("one has records: %d looked at", n)
				}
				before = s.looked(t)
				parts := answered(t, <-s.ask(t.Context(), s.fetch, s.request(0, map[int32]int64{7: 1})))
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
	for _, wait := range []time.Duration{0, DefaultTiming().FetchMaxWait} {
		t.Run(wait.String(), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, wait) }) })
	}
}

// poll makes the session's next request and lists what is answered.
func (s *sessionTest) poll(wait time.Duration, offsets map[int32]int64) map[int32]kmsg.FetchResponseTopicPartition {
	s.t.Helper()
	return answered(s.t, <-s.ask(s.t.Context(), s.fetch, s.request(wait, offsets)))
}

// fetchAs is a follower's fetch outside of the session.
func (s *sessionTest) fetchAs(replica int32, offsets ...int64) {
	req := fetchRequest(ordersID, 0, 1, offsets...)
	wire.SetFetchReplica(req, replica, 100+int64(replica))
	<-s.ask(s.t.Context(), s.fetch, req)
}

// A high watermark that moves wakes no follower, but the next answer tells it.
func TestSessionTellsAHighWatermarkThatMoved(t *testing.T) {
	withAndWithoutWait(t, func(t *testing.T, wait time.Duration) {
		s := newSessionTest(t, 3, 1)
		s.mustWrite("orders", 2, ordersID, "v")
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
		s.establish(t, 1)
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
		s.mustWrite("orders", 0, ordersID, "v")
		s.poll(wait, map[int32]int64{0: 1})
		waiting := s.ask(t.Context(), s.fetch, s.request(wait, nil))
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

func TestRequestThatHasNotBegunIsNotOvertaken(t *testing.T) {
	s := newSessionTest(t, 3, 1)
	s.establish(t, 1)
	s.mustWrite("orders", 1, ordersID, "v")
	busy := s.hostedReplica(ordersID, 0)
	busy.mu.Lock()
	var answers []<-chan kmsg.Response
	for index := range int32(3) {
		answers = append(answers, s.ask(t.Context(), s.fetch, s.request(0, map[int32]int64{index: 0})))
	}
	busy.mu.Unlock()
	<-answers[0]
	if p := answered(t, <-answers[1])[1]; len(p.RecordBatches) == 0 {
		t.Errorf("what the second request asks: %+v", p)
	}
	if got := (<-answers[2]).(*kmsg.FetchResponse).ErrorCode; got != kerr.InvalidFetchSessionEpoch.Code {
		t.Errorf("the third request: code %d", got)
	}
}

// KAFKA-9338 on a node: the request that waits, and every later one, hears that the leader epoch is over.
func TestSessionHearsOfANewLeaderEpoch(t *testing.T) {
	s := newSessionTest(t, 4, 1)
	answers := s.ask(t.Context(), s.fetch, s.request(time.Hour, nil))
	s.apply(&metadata.PartitionChangeRecord{PartitionID: 3, TopicID: ordersID, Leader: 0})
	for range 2 {
		if parts := answered(t, <-answers); len(parts) != 1 || parts[3].ErrorCode != kerr.FencedLeaderEpoch.Code {
			t.Fatalf("%+v", parts)
		}
		answers = s.ask(t.Context(), s.fetch, s.request(time.Hour, nil))
	}
}

func TestSessionsAreRefusedByKafkasRules(t *testing.T) {
	s := newSessionTest(t, 2, -1)
	code := func(change func(*kmsg.FetchRequest)) int16 {
		t.Helper()
		req := s.request(0, nil)
		s.epoch--
		change(req)
		return (<-s.ask(t.Context(), s.fetch, req)).(*kmsg.FetchResponse).ErrorCode
	}
	for _, c := range []struct {
		name   string
		change func(*kmsg.FetchRequest)
		want   *kerr.Error
	}{
		{"another id", func(r *kmsg.FetchRequest) { r.SessionID++ }, kerr.FetchSessionIDNotFound},
		{"no id", func(r *kmsg.FetchRequest) { r.SessionID = 0 }, kerr.FetchSessionIDNotFound},
		{"a follower goes on with a consumer's", func(r *kmsg.FetchRequest) { wire.SetFetchReplica(r, 1, 101) }, kerr.FetchSessionIDNotFound},
		{"an epoch before", func(r *kmsg.FetchRequest) { r.SessionEpoch = 2; s.epoch = 1 }, kerr.InvalidFetchSessionEpoch},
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
		s.eachReplica(func(r *replica) { n += r.parked() })
		return n
	}
	for name, end := range map[string]func(*sessionTest){
		"a final request": func(s *sessionTest) {
			req := s.request(0, map[int32]int64{0: 0})
			req.SessionEpoch = -1
			if answer := (<-s.ask(t.Context(), s.fetch, req)).(*kmsg.FetchResponse); answer.SessionID != 0 || answer.ErrorCode != 0 {
				t.Fatalf("session %d, code %d", answer.SessionID, answer.ErrorCode)
			}
		},
		"all partitions forgotten": func(s *sessionTest) {
			req := s.request(time.Hour, nil)
			topic := kmsg.NewFetchRequestForgottenTopic()
			topic.TopicID, topic.Partitions = ordersID, []int32{0, 1, 2}
			req.ForgottenTopics = append(req.ForgottenTopics, topic)
			if answer := (<-s.ask(t.Context(), s.fetch, req)).(*kmsg.FetchResponse); answer.SessionID != 0 || answer.ErrorCode != 0 {
				t.Fatalf("session %d, code %d", answer.SessionID, answer.ErrorCode)
			}
		},
		"another one in its place": func(s *sessionTest) {
			waiting := s.ask(t.Context(), s.fetch, s.request(time.Hour, nil))
			s.sessions.cache.Slots = 1
			s.sessions.cache.Eviction = -time.Second
			other := fetchRequest(ordersID, 0, 1, 0)
			other.SessionEpoch = 0
			answer := (<-s.ask(t.Context(), s.fetch, other)).(*kmsg.FetchResponse)
			if answer.SessionID == 0 || answer.SessionID == s.id {
				t.Fatalf("session %d", answer.SessionID)
			}
			if got := (<-waiting).(*kmsg.FetchResponse).ErrorCode; got != kerr.FetchSessionIDNotFound.Code {
				t.Fatalf("the one that waited: %d", got)
			}
			final := fetchRequest(ordersID, 0, 1, 0)
			final.SessionID, final.SessionEpoch = answer.SessionID, -1
			<-s.ask(t.Context(), s.fetch, final)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSessionTest(t, 3, -1)
			if n := parkedAt(s); n != 3 {
				t.Fatalf("%d parked", n)
			}
			end(s)
			eventually(t, "nothing is parked", func() bool { return parkedAt(s) == 0 })
			if got := (<-s.ask(t.Context(), s.fetch, s.request(0, nil))).(*kmsg.FetchResponse).ErrorCode; got != kerr.FetchSessionIDNotFound.Code {
				t.Fatalf("code %d", got)
			}
		})
	}
}

// A request that asks something new does not wait for the one before: that is answered at once, and says nothing.
func TestNextRequestOfASessionOvertakesTheOneThatWaits(t *testing.T) {
	s := newSessionTest(t, 3, 1)
	s.mustWrite("orders", 0, ordersID, "v")
	if parts := answered(t, <-s.ask(t.Context(), s.fetch, s.request(0, map[int32]int64{0: 1}))); len(parts) != 1 {
		t.Fatalf("%v", parts)
	}
	waiting := s.ask(t.Context(), s.fetch, s.request(time.Hour, nil))
	next := s.ask(t.Context(), s.fetch, s.request(time.Hour, map[int32]int64{0: 0}))
	if got := (<-waiting).(*kmsg.FetchResponse); got.ErrorCode != kerr.InvalidFetchSessionEpoch.Code || len(got.Topics) != 0 {
		t.Fatalf("code %d", got.ErrorCode)
	}
	if p := answered(t, <-next)[0]; len(p.RecordBatches) == 0 {
		t.Fatalf("%+v", p)
	}
}

// A follower that has registered anew goes on in its session, and is then known by its new epoch at every partition.
func TestSessionTakesItsFollowersNewBrokerEpoch(t *testing.T) {
	s := newSessionTest(t, 3, 1)
	s.brokerEpoch = 201
	<-s.ask(t.Context(), s.fetch, s.request(0, nil))
	s.eachReplica(func(r *replica) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if got := r.partition.Core().Followers(s.clock.now())[0].BrokerEpoch; got != 201 {
			t.Errorf("partition %d: broker epoch %d", r.id.Index, got)
		}
	})
}

// What is asked for is resolved by today's metadata each time.
func TestSessionFollowsATopicThatIsMadeAnew(t *testing.T) {
	b := newFetchTest(t)
	req := fetchRequest(ordersID, 0, 1, 0)
	req.Version, req.SessionEpoch = 12, 0
	req.Topics[0].Topic, req.Topics[0].TopicID = "orders", [16]byte{}
	resp := (<-b.ask(t.Context(), b.fetch, req)).(*kmsg.FetchResponse)
	next := func() map[int32]kmsg.FetchResponseTopicPartition {
		r := fetchRequest(ordersID, time.Hour, 1)
		resp.ThrottleMillis++ // counts the requests
		r.Version, r.SessionID, r.SessionEpoch = 12, resp.SessionID, resp.ThrottleMillis
		return answered(t, <-b.ask(t.Context(), b.fetch, r))
	}
	b.apply(&metadata.RemoveTopicRecord{TopicID: ordersID})
	if p := next()[0]; p.ErrorCode != kerr.UnknownTopicOrPartition.Code {
		t.Fatalf("%+v", p)
	}
	anew := ident.UUID{0: 3, 15: 2}
	b.apply(topicRecords("orders", anew, 1, nil)...)
	b.mustWrite("orders", 0, anew, "v")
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
		r := fetchRequest(ordersID, 0, 1)
		r.Version, r.SessionID, r.SessionEpoch = 12, readers[i].id, readers[i].epoch
		readers[i].epoch++
		return answered(t, <-b.ask(t.Context(), b.fetch, r))
	}
	for i := range readers {
		req := fetchRequest(ordersID, 0, 1, 0)
		req.Version, req.SessionEpoch = 12, 0
		req.Topics[0].Topic, req.Topics[0].TopicID = "orders", [16]byte{}
		readers[i].id, readers[i].epoch = (<-b.ask(t.Context(), b.fetch, req)).(*kmsg.FetchResponse).SessionID, 1
	}
	b.apply(&metadata.RemoveTopicRecord{TopicID: ordersID})
	next(0)
	next(1)
	anew := ident.UUID{0: 3, 15: 2}
	b.apply(topicRecords("orders", anew, 1, nil)...)
	next(1) // which waits first this time
	next(0)
	b.mustWrite("orders", 0, anew, "v")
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
				if p := s.writeBatch("orders", 7, ordersID, slices.Clone(records)); p.ErrorCode != 0 {
					b.Fatal(p.ErrorCode)
				}
				b.StartTimer()
				parts := answered(b, <-s.ask(b.Context(), s.fetch, s.request(0, map[int32]int64{7: offset})))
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
