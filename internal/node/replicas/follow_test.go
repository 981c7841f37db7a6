package replicas

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/replicas/fetcher"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/testaddr"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// followTest has a leader, node 0, and a follower, node 1, connected by a socket. The leader delays a fetch for an
// hour, so any earlier result did not wait for that fetch. It declines pipelining, which a busy machine would trigger.
type followTest struct {
	t                *testing.T
	leader, follower *testBroker
	address          string

	mu       sync.Mutex
	requests []*kmsg.FetchRequest
	hold     func(*kmsg.FetchRequest) <-chan struct{} // a request is held until this is closed
}

func newFollowTest(t *testing.T) *followTest { return newFollowTestWith(t, time.Hour) }

// newFollowTestWith is newFollowTest with another fetch delay.
func newFollowTestWith(t *testing.T, maxWait time.Duration) *followTest {
	f := &followTest{t: t, address: testaddr.Free(t)}
	f.leader = newTestBroker(t, vfs.NewMem())
	f.follower = newTestBrokerWith(t, vfs.NewMem(), func(c *config.Config) {
		c.NodeID, c.DirectoryID = 1, nodetest.UUID(9, 1)
		c.Timing.FetchMaxWait = maxWait
	})
	bound, err := net.Listen("tcp", f.address)
	if err != nil {
		t.Fatal(err)
	}
	server, err := wire.NewServer(wire.ServerConfig{
		Listener: wire.Internal, Handler: wire.HandlerFunc(f.handle), Log: slog.New(slog.DiscardHandler),
		Features: func() wire.Features { return wire.Features{} },
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(bound) })
	f.follower.fetchers.Start(ctx, &running)
	t.Cleanup(func() {
		cancel()
		server.Close()
		f.follower.fetchers.Pool.Close()
		running.Wait()
	})
	f.apply(f.registrations()...)
	return f
}

func (f *followTest) registrations() []metadata.Record {
	host, port, err := net.SplitHostPort(f.address)
	if err != nil {
		f.t.Fatal(err)
	}
	n, _ := strconv.Atoi(port)
	records := f.leader.Registrations(1)
	leading := records[0].(*metadata.RegisterBrokerRecord)
	leading.EndPoints = []metadata.Endpoint{{Name: string(wire.Internal), Host: host, Port: uint16(n)}}
	records[1].(*metadata.RegisterBrokerRecord).IncarnationID = f.follower.applier.incarnation
	return records
}

// apply commits records on both, first where they lead.
func (f *followTest) apply(records ...metadata.Record) {
	f.t.Helper()
	f.leader.Apply(records...)
	f.follower.Apply(records...)
}

// topic makes one with partitions that node 0 leads and node 1 follows.
func (f *followTest) topic(name string, id ident.UUID, partitions int32, change func(*metadata.PartitionRecord)) []metadata.Record {
	return nodetest.TopicRecords(name, id, partitions, func(p *metadata.PartitionRecord) {
		p.Replicas, p.ISR = []ident.NodeID{0, 1}, []ident.NodeID{0, 1}
		p.Directories = []ident.UUID{nodetest.UUID(9, 0), nodetest.UUID(9, 1)}
		if change != nil {
			change(p)
		}
	})
}

func (f *followTest) handle(req *wire.Request) {
	body := req.Body.(*kmsg.FetchRequest)
	fetchstream.SetWindow(&body.UnknownTags, 0)
	f.mu.Lock()
	f.requests = append(f.requests, body)
	var held <-chan struct{}
	if f.hold != nil {
		held = f.hold(body)
	}
	f.mu.Unlock()
	if held == nil {
		f.leader.API.Handle(req)
		return
	}
	go func() {
		select {
		case <-held:
		case <-req.Context().Done():
		}
		f.leader.API.Handle(req)
	}()
}

// polls counts the requests that the leader may delay.
func (f *followTest) polls() (n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.requests {
		if r.MaxWaitMillis > 0 {
			n++
		}
	}
	return n
}

// followed returns the leader's view of a follower's offset, or -1 before its first fetch.
func (f *followTest) followed(topic ident.UUID, index int32) ident.Offset {
	r, ok := f.leader.hosted.get(ident.TopicPartition{Topic: topic, Index: index})
	if !ok {
		return -1
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.partition.Core().Followers(f.leader.env.Clock.Now())[0].End
}

// waitFollowed waits until the leader knows it there and returns how long that took.
func (f *followTest) waitFollowed(topic ident.UUID, index int32, end ident.Offset) time.Duration {
	f.t.Helper()
	began := time.Now()
	wait.Poll{Within: 20 * time.Second, Every: time.Millisecond}.Must(f.t, fmt.Sprintf("%s-%d", topic, index), func() error {
		if at := f.followed(topic, index); at != end {
			return fmt.Errorf("the follower is at %d, want %d", at, end)
		}
		return nil
	})
	return time.Since(began)
}

var (
	paymentsID = ident.UUID{0: 3, 15: 7}
	auditID    = ident.UUID{0: 3, 15: 8}
)

func TestNewlyFollowedPartitionDoesNotWaitForADelayedFetch(t *testing.T) {
	f := newFollowTest(t)
	f.apply(f.topic("orders", nodetest.OrdersID, 3, nil)...)
	f.waitFollowed(nodetest.OrdersID, 2, 0)
	nodetest.Eventually(t, "a request is held back", func() bool { return f.polls() > 0 })
	var took []time.Duration
	for i := range byte(20) {
		id := ident.UUID{0: 4, 15: i}
		f.apply(f.topic(fmt.Sprint("moved-", i), id, 1, nil)...)
		took = append(took, f.waitFollowed(id, 0, 0))
	}
	slices.Sort(took)
	t.Logf("from the metadata to the leader's knowledge of the follower: median %v, slowest %v", took[len(took)/2], took[len(took)-1])
	f.leader.MustWrite("orders", 1, nodetest.OrdersID, "v")
	f.waitFollowed(nodetest.OrdersID, 1, 1) // the others are still fetched
}

// With flush: Always, a follower has its next fetch position only after its flush. By then, the fetch for the other
// partitions, which have no new records, is delayed.
func TestFollowerThatFlushesDoesNotWaitForADelayedFetch(t *testing.T) {
	f := newFollowTest(t)
	f.apply(f.topic("orders", nodetest.OrdersID, 5, nil)...)
	f.apply(append(f.topic("payments", paymentsID, 2, nil),
		&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "payments", Name: "flush.messages", Value: new(string("1"))})...)
	f.waitFollowed(paymentsID, 0, 0)
	var took []time.Duration
	for i := range 20 {
		f.leader.MustWrite("payments", 0, paymentsID, "v")
		took = append(took, f.waitFollowed(paymentsID, 0, ident.Offset(i+1)))
	}
	slices.Sort(took)
	t.Logf("from the append to the next fetch behind the flush: median %v, slowest %v", took[len(took)/2], took[len(took)-1])
}

func TestOnlyReplicasThatFlushShareTheFetcherThatWaitsForFlushes(t *testing.T) {
	f := newFollowTest(t)
	f.apply(f.topic("orders", nodetest.OrdersID, 2, nil)...)
	r, fetchers := f.follower.hostedReplica(nodetest.OrdersID, 0), f.follower.fetchers
	flushMessages := map[bool]*string{true: new("1")}
	for i, want := range []bool{false, true, false, true} {
		f.apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "flush.messages", Value: flushMessages[want]})
		f.leader.MustWrite("orders", 0, nodetest.OrdersID, "v")
		f.waitFollowed(nodetest.OrdersID, 0, ident.Offset(i+1))
		if got, _ := fetchers.RouteOf(followerReplica{r}); got.Flushed != want {
			t.Fatalf("after change %d the replica is fetched as %s, want flushed %t", i, got, want)
		}
	}
}

// What a request names is what has changed, however many partitions are followed.
func TestFollowerSendsOnlyWhatHasChanged(t *testing.T) {
	f := newFollowTest(t)
	const partitions = 100
	f.apply(f.topic("orders", nodetest.OrdersID, partitions, nil)...)
	for i := range int32(partitions) {
		f.waitFollowed(nodetest.OrdersID, i, 0)
	}
	nodetest.Eventually(t, "a request is held back", func() bool { return f.polls() > 0 })
	f.mu.Lock()
	before := len(f.requests)
	f.mu.Unlock()
	for i := range 10 {
		f.leader.MustWrite("orders", 42, nodetest.OrdersID, "v")
		f.waitFollowed(nodetest.OrdersID, 42, ident.Offset(i+1))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.requests) == before {
		t.Fatal("no request")
	}
	for _, r := range f.requests[before:] {
		n := 0
		for _, topic := range r.Topics {
			n += len(topic.Partitions)
		}
		if n > 1 || len(r.ForgottenTopics) > 0 {
			t.Fatalf("a request of session epoch %d names %d partitions and forgets %v", r.SessionEpoch, n, r.ForgottenTopics)
		}
	}
}

func TestFollowerRecreatesASessionThatTheLeaderHasLost(t *testing.T) {
	f := newFollowTest(t)
	f.apply(f.topic("orders", nodetest.OrdersID, 3, nil)...)
	f.waitFollowed(nodetest.OrdersID, 2, 0)
	for i := range 5 {
		f.forgetSession(f.sessionID())
		f.leader.MustWrite("orders", 1, nodetest.OrdersID, "v")
		f.waitFollowed(nodetest.OrdersID, 1, ident.Offset(i+1))
	}
}

// forgetSession has the leader lose a session, as one that makes room for another.
func (f *followTest) forgetSession(id int32) {
	req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1)
	wire.SetFetchReplica(req, 1, -1)
	req.SessionID, req.SessionEpoch = id, replication.FinalSessionEpoch
	<-f.leader.Send(f.t.Context(), req)
}

// sessionID is that of the last request.
func (f *followTest) sessionID() int32 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.requests[len(f.requests)-1].SessionID
}

// A replica that is catching up gets large, slow responses. In-sync replicas do not wait behind them.
func TestRecoveringReplicaDoesNotDelayThoseInSync(t *testing.T) {
	f := newFollowTest(t)
	release := make(chan struct{})
	f.hold = func(r *kmsg.FetchRequest) <-chan struct{} {
		for i := range r.Topics {
			if r.Topics[i].TopicID == auditID {
				return release // and all that follows on that connection
			}
		}
		return nil
	}
	f.apply(append(f.topic("orders", nodetest.OrdersID, 2, nil), f.topic("audit", auditID, 3, func(p *metadata.PartitionRecord) { p.ISR = []ident.NodeID{0} })...)...)
	for i := range 3 {
		f.leader.MustWrite("orders", 1, nodetest.OrdersID, "v")
		f.waitFollowed(nodetest.OrdersID, 1, ident.Offset(i+1))
	}
	if got := f.followed(auditID, 0); got != -1 {
		t.Fatalf("the slow fetch has come: %d", got)
	}
	close(release)
	f.waitFollowed(auditID, 2, 0)
}

// A partition whose leader returns an error is retried alone with a backoff, while the others continue.
func TestFailingPartitionIsRetriedAloneWithPauses(t *testing.T) {
	f := newFollowTest(t)
	f.follower.runTimers()
	f.apply(f.topic("orders", nodetest.OrdersID, 2, nil)...)
	f.waitFollowed(nodetest.OrdersID, 1, 0)
	f.follower.Apply(&metadata.PartitionChangeRecord{PartitionID: 0, TopicID: nodetest.OrdersID, Leader: 0}) // the leader has not heard
	failing := func() float64 { return f.follower.counter("highwater_replica_fetch_failing_partitions", "") }
	nodetest.Eventually(t, "a failing partition is counted", func() bool { return failing() == 1 })
	f.mu.Lock()
	f.requests = nil
	f.mu.Unlock()
	began := time.Now()
	for i := range 20 {
		f.leader.MustWrite("orders", 1, nodetest.OrdersID, "v")
		f.waitFollowed(nodetest.OrdersID, 1, ident.Offset(i+1))
	}
	f.mu.Lock()
	asked := 0
	for _, r := range f.requests {
		for i := range r.Topics {
			for _, p := range r.Topics[i].Partitions {
				if p.Partition == 0 {
					asked++
				}
			}
		}
	}
	f.mu.Unlock()
	// The pauses double from 20 ms on.
	if limit := 3 + int(time.Since(began)/(20*time.Millisecond)); asked > limit {
		t.Fatalf("asked %d times in %v", asked, time.Since(began))
	}
	if n := f.follower.counter("highwater_replica_fetch_errors_total", "UNKNOWN_LEADER_EPOCH"); n < 1 {
		t.Fatalf("%v errors counted", n)
	}
	f.leader.Apply(&metadata.PartitionChangeRecord{PartitionID: 0, TopicID: nodetest.OrdersID, Leader: 0})
	f.leader.MustWrite("orders", 0, nodetest.OrdersID, "v")
	f.waitFollowed(nodetest.OrdersID, 0, 1)
	nodetest.Eventually(t, "no failing partition is left", func() bool { return failing() == 0 })
}

func TestClosedReplicaLeavesItsFetcher(t *testing.T) {
	f := newFollowTest(t)
	f.apply(f.topic("orders", nodetest.OrdersID, 1, nil)...)
	f.waitFollowed(nodetest.OrdersID, 0, 0)
	r := f.follower.hostedReplica(nodetest.OrdersID, 0)
	if err := r.close(); err != nil {
		t.Fatal(err)
	}
	if route, ok := f.follower.fetchers.RouteOf(followerReplica{r}); ok {
		t.Errorf("the replica is still fetched as %s", route)
	}
}

func TestFetcherReachesAReplicaWithoutAllocations(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	if n := testing.AllocsPerRun(1000, func() {
		r, _ := b.fetchers.Lookup(ident.TopicPartition{Topic: nodetest.OrdersID})
		r.NextFetch(1)
		b.fetchers.Follow(r, fetcher.Route{Leader: 1})
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// Copies for a reassignment keep to their limit, which may change at any time; what is in sync does not.
func TestReassignmentThrottleLimitsOnlyAddedReplicas(t *testing.T) {
	f := newFollowTest(t)
	limit := func(bytesPerSecond int64) {
		f.follower.settings.Set(config.Settings{ReassignmentBytesPerSecond: bytesPerSecond})
	}
	const rate, records, size = 4000, 60, 1000
	limit(rate)
	f.apply(append(f.topic("orders", nodetest.OrdersID, 1, nil), f.topic("audit", auditID, 1, func(p *metadata.PartitionRecord) {
		p.Replicas, p.ISR = []ident.NodeID{0}, []ident.NodeID{0}
		p.Directories = p.Directories[:1]
	})...)...)
	value := make([]byte, size)
	for range records {
		if p := f.leader.WriteBatch("audit", 0, auditID, batch.NewBuilder(0, -1, 1000).Append(nil, value).Build()); p.ErrorCode != 0 {
			t.Fatal(p.ErrorCode)
		}
	}
	began := time.Now()
	f.apply(&metadata.PartitionChangeRecord{
		PartitionID: 0, TopicID: auditID, Leader: metadata.NoLeaderChange, Replicas: []ident.NodeID{0, 1}, AddingReplicas: []ident.NodeID{1},
		Directories: []ident.UUID{nodetest.UUID(9, 0), nodetest.UUID(9, 1)},
	})
	copied := func() float64 { return f.follower.counter("highwater_reassignment_bytes_in_total", "") }
	nodetest.Eventually(t, "the copy begins", func() bool { return copied() > 0 })
	for i := range 20 {
		f.leader.MustWrite("orders", 0, nodetest.OrdersID, "v")
		f.waitFollowed(nodetest.OrdersID, 0, ident.Offset(i+1))
	}
	// The burst is 1 s of the rate, and a batch is never split.
	if got, most := copied(), rate*(1+time.Since(began).Seconds())+size+100; got > most {
		t.Fatalf("%v bytes copied, at most %v may", got, most)
	}
	nodetest.Eventually(t, "time is counted in which copies were held back", func() bool { return f.follower.counter("highwater_reassignment_throttled_seconds_total", "") > 0 })
	limit(0)
	f.waitFollowed(auditID, 0, records)
	// The fetcher counts a response after it has appended the records.
	nodetest.Eventually(t, "every copied byte is counted", func() bool { return copied() >= records*size })
}

// The leader's high watermark waits for a copy that has caught up, before metadata has it in the ISR.
func TestCopyThatHasCaughtUpIsNotThrottled(t *testing.T) {
	f := newFollowTest(t)
	f.follower.settings.Set(config.Settings{ReassignmentBytesPerSecond: 1})
	topic := f.topic("audit", auditID, 1, func(p *metadata.PartitionRecord) {
		p.ISR, p.AddingReplicas = []ident.NodeID{0}, []ident.NodeID{1}
	})
	anHoursWorth := string(make([]byte, 3600))
	f.leader.Apply(topic...)
	f.leader.MustWrite("audit", 0, auditID, anHoursWorth)
	f.follower.Apply(topic...)
	f.waitFollowed(auditID, 0, 1)
	f.leader.MustWrite("audit", 0, auditID, anHoursWorth)
	f.waitFollowed(auditID, 0, 2)
}

func TestFollowerGetsRecordsThoughEveryResponseExceedsItsInitialTimeout(t *testing.T) {
	t.Parallel()
	timing := config.DefaultTiming()
	timing.FetchMaxWait, timing.RequestTimeout = 100*time.Millisecond, 300*time.Millisecond
	f := newFollowTestWith(t, timing.FetchMaxWait)
	f.follower.env.Config.Timing = timing
	f.hold = func(*kmsg.FetchRequest) <-chan struct{} {
		return later(timing.FetchMaxWait+timing.RequestTimeout+200*time.Millisecond, func() {})
	}
	f.apply(f.topic("orders", nodetest.OrdersID, 1, nil)...)
	f.leader.MustWrite("orders", 0, nodetest.OrdersID, "v")
	f.waitFollowed(nodetest.OrdersID, 0, 1)
}

// A follower eventually has all of its leaders' records despite interruptions: elections that either side learns of
// first, lost sessions and connections, and replicas that change fetcher class as they leave and rejoin the ISR.
func TestFollowerHasEverythingInTheEndWhateverInterruptsIt(t *testing.T) {
	f := newFollowTest(t)
	f.follower.runTimers()
	const partitions = 8
	f.apply(f.topic("orders", nodetest.OrdersID, partitions, nil)...)
	f.waitFollowed(nodetest.OrdersID, 0, 0)
	dice := nodetest.Rand(t)
	written := map[int32]ident.Offset{}
	for range 400 {
		i := int32(dice.IntN(partitions))
		switch dice.IntN(14) {
		case 0: // an election, which raises the leader epoch
			elected := &metadata.PartitionChangeRecord{PartitionID: i, TopicID: nodetest.OrdersID, Leader: 0}
			if dice.IntN(2) == 0 {
				f.apply(elected)
			} else {
				f.follower.Apply(elected)
				f.leader.Apply(elected)
			}
		case 1:
			f.apply(&metadata.PartitionChangeRecord{PartitionID: i, TopicID: nodetest.OrdersID, Leader: metadata.NoLeaderChange, ISR: []ident.NodeID{0}})
		case 2:
			f.apply(&metadata.PartitionChangeRecord{PartitionID: i, TopicID: nodetest.OrdersID, Leader: metadata.NoLeaderChange, ISR: []ident.NodeID{0, 1}})
		case 3:
			f.forgetSession(f.sessionID())
		case 4:
			if dice.IntN(4) == 0 {
				f.follower.fetchers.Pool.Drop(f.address)
			}
		case 5:
			f.waitFollowed(nodetest.OrdersID, i, written[i])
		default:
			written[i]++
			if p := f.leader.Write("orders", i, nodetest.OrdersID, "v"); p.ErrorCode != 0 {
				t.Fatalf("code %d", p.ErrorCode)
			}
		}
	}
	bytesOf := func(b *testBroker, i int32) (raw []byte) {
		b.hostedReplica(nodetest.OrdersID, i).do(func(_ ident.Instant, p *exec.Partition) {
			chunk, err := p.Log().Read(0, 1<<20, p.Log().EndOffset(), true)
			if err == nil {
				raw, err = chunk.AppendTo(nil)
				chunk.Release()
			}
			if err != nil {
				t.Error(err)
			}
		})
		return raw
	}
	for i := range int32(partitions) {
		nodetest.Eventually(t, fmt.Sprintf("partition %d is the same on both", i), func() bool {
			return bytes.Equal(bytesOf(f.leader, i), bytesOf(f.follower, i))
		})
	}
}
