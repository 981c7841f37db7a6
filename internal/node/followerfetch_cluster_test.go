package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/ident"
)

// fetchedFrom counts what a client reads in Fetch responses, by node.
type fetchedFrom struct {
	mu    sync.Mutex
	bytes map[int32]int
	// lastRequested is the node that got the latest Fetch request.
	lastRequested atomic.Int32
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (f *fetchedFrom) OnBrokerWrite(meta kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == 1 {
		f.lastRequested.Store(meta.NodeID)
	}
}

// OnBrokerRead is kgo.HookBrokerRead's.
func (f *fetchedFrom) OnBrokerRead(meta kgo.BrokerMetadata, key int16, bytesRead int, _, _ time.Duration, _ error) {
	if key == 1 {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.bytes[meta.NodeID] += bytesRead
	}
}

func (f *fetchedFrom) take() map[int32]int {
	f.mu.Lock()
	defer f.mu.Unlock()
	taken := f.bytes
	f.bytes = map[int32]int{}
	return taken
}

// rackedCluster has data nodes 0, 1 and 2 in racks rack-0, rack-1 and rack-2, and the topic orders on all of them.
func rackedCluster(t *testing.T, change func(*Config)) *testCluster {
	t.Helper()
	c := emptyCluster(t)
	c.prepare(1, 3)
	for id := range ident.NodeID(3) {
		c.nodes[id].config.Rack = fmt.Sprintf("rack-%d", id)
		change(&c.nodes[id].config)
	}
	c.startAll()
	c.waitReady(1000, 0, 1, 2)
	c.createTopic("orders", 1, 3, nil)
	c.wholeISR(3)
	return c
}

// wholeISR waits until so many replicas are in the ISR of orders-0.
func (c *testCluster) wholeISR(n int) (state kadm.PartitionDetail) {
	c.t.Helper()
	c.eventually("the ISR is whole", func() (err error) {
		state, err = c.partition("orders")
		if err == nil && len(state.ISR) != n {
			err = fmt.Errorf("ISR %v", state.ISR)
		}
		return err
	})
	return state
}

// writeNumbered produces n records of about 10 kB, with acks of all replicas, and returns how many there are by now.
func (c *testCluster) writeNumbered(client *kgo.Client, from, n int) int {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(60*time.Second))
	defer cancel()
	for i := from; i < from+n; i++ {
		value := fmt.Appendf(nil, "record-%d %s", i, bytes.Repeat([]byte{'x'}, 10_000))
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: value}).FirstErr(); err != nil {
			c.t.Fatalf("record %d: %v", i, err)
		}
	}
	return from + n
}

// readNumbered polls until records up to, but not including, number to were read in order from number from on.
func (c *testCluster) readNumbered(client *kgo.Client, from, to int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(60*time.Second))
	defer cancel()
	for from < to {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			c.t.Fatalf("record %d of %d does not come: %v", from, to, fetches.Errors())
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if want := fmt.Sprintf("record-%d ", from); !strings.HasPrefix(string(r.Value), want) {
				c.t.Fatalf("offset %d holds %.20q, want %q", r.Offset, r.Value, want)
			}
			from++
		})
	}
}

// A consumer that says where it is reads from the replica that is there (KIP-392), and from the leader as soon as that
// replica is not in sync any more (KAFKA-14372).
func TestConsumerReadsFromTheReplicaInItsRackWhileThatIsInSync(t *testing.T) {
	t.Parallel()
	c := rackedCluster(t, func(*Config) {})
	state := c.wholeISR(3)
	near := state.ISR[slices.IndexFunc(state.ISR, func(id int32) bool { return id != state.Leader })]
	producer := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	from := &fetchedFrom{bytes: map[int32]int{}}
	consumer := c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().AtStart()}}),
		kgo.Rack(fmt.Sprintf("rack-%d", near)), kgo.WithHooks(from), kgo.MetadataMinAge(100*time.Millisecond))
	n := c.writeNumbered(producer, 0, 5)
	c.readNumbered(consumer, 0, n) // by now it knows where to read
	from.take()
	written := n
	n = c.writeNumbered(producer, n, 100)
	c.readNumbered(consumer, written, n)
	if got := from.take(); got[near] < 1_000_000 || got[state.Leader] > 100_000 {
		t.Errorf("bytes fetched by node: %v; leader %d, in the consumer's rack %d", got, state.Leader, near)
	}

	// The node is told to stop while the consumer is between two fetches: it asks again when it has been polled.
	n = c.writeNumbered(producer, n, 1)
	c.eventually("the consumer holds a record", func() error {
		if consumer.BufferedFetchRecords() == 0 {
			return errors.New("none yet")
		}
		return nil
	})
	c.nodes[ident.NodeID(near)].cancel()
	c.wholeISR(2)
	n = c.writeNumbered(producer, n, 1)
	c.readNumbered(consumer, n-2, n)
	if err := c.stop(ident.NodeID(near)); err != nil {
		t.Fatal(err)
	}
	written = n
	n = c.writeNumbered(producer, n, 20)
	c.readNumbered(consumer, written, n)
	if got := from.take(); got[state.Leader] < 200_000 {
		t.Errorf("bytes fetched by node: %v; leader %d, the replica in the consumer's rack is away", got, state.Leader)
	}

	c.start(ident.NodeID(near))
	c.wholeISR(3)
	again := c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().AtStart()}}),
		kgo.Rack(fmt.Sprintf("rack-%d", near)), kgo.WithHooks(from))
	c.readNumbered(again, 0, n)
	from.take()
	written = n
	n = c.writeNumbered(producer, n, 100)
	c.readNumbered(again, written, n)
	if got := from.take(); got[near] < 1_000_000 {
		t.Errorf("bytes fetched by node: %v; in the consumer's rack %d, back in the ISR", got, near)
	}
}

// KAFKA-9731: a follower whose fetch waits for records is told of the high watermark when consumers read from it. Here it
// would wait for ten minutes.
func TestRecordReachesAConsumerAtAFollowerThoughNoOtherFollows(t *testing.T) {
	t.Parallel()
	c := rackedCluster(t, func(config *Config) { config.Timing.FetchMaxWait = 10 * time.Minute })
	state := c.wholeISR(3)
	near := state.ISR[slices.IndexFunc(state.ISR, func(id int32) bool { return id != state.Leader })]
	producer := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	from := &fetchedFrom{bytes: map[int32]int{}}
	consumer := c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().AtStart()}}),
		kgo.Rack(fmt.Sprintf("rack-%d", near)), kgo.WithHooks(from))
	n := 0
	for range 10 {
		n = c.writeNumbered(producer, n, 1)
		c.readNumbered(consumer, n-1, n)
	}
	if got := from.take(); got[near] < 80_000 {
		t.Errorf("bytes fetched by node: %v; leader %d, in the consumer's rack %d", got, state.Leader, near)
	}
}

// KIP-320: after an unclean election a consumer that had read what is lost is told so, and where it goes on.
func TestConsumerIsToldOfRecordsThatAnUncleanElectionLost(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 2)
	c.waitReady(1000, 0, 1)
	yes := "true"
	c.createTopic("orders", 1, 2, map[string]*string{"unclean.leader.election.enable": &yes})
	producer := c.client()
	n := c.writeNumbered(producer, 0, 5)
	state := c.wholeISR(2)
	first, second := ident.NodeID(state.Leader), ident.NodeID(1-state.Leader)
	consumer := c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().AtStart()}}),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(500*time.Millisecond))
	c.readNumbered(consumer, 0, n)
	if err := c.stop(second); err != nil {
		t.Fatal(err)
	}
	c.writeNumbered(producer, n, 5) // that the other one never gets
	c.readNumbered(consumer, n, n+5)
	if err := c.stop(first); err != nil {
		t.Fatal(err)
	}
	c.start(second)
	c.eventually("an unclean election", func() error {
		now, err := c.partition("orders")
		if err == nil && now.Leader != int32(second) {
			err = fmt.Errorf("leader %d, ISR %v", now.Leader, now.ISR)
		}
		return err
	})
	c.writeNumbered(c.client(), n, 1)
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(60*time.Second))
	defer cancel()
	var loss *kgo.ErrDataLoss
	after := 0
	for loss == nil && ctx.Err() == nil {
		fetches := consumer.PollFetches(ctx)
		for _, e := range fetches.Errors() {
			errors.As(e.Err, &loss)
		}
		if after = fetches.NumRecords(); loss == nil && after > 0 {
			t.Fatalf("%d records are read as if nothing were lost", after)
		}
	}
	if loss == nil || loss.ConsumedTo != int64(n+5) || loss.ResetTo != int64(n) {
		t.Fatalf("told %v, want a loss of what was read from %d to %d", loss, n, n+5)
	}
	c.readNumbered(consumer, n+after, n+1) // the new one, which may have come with it
}
