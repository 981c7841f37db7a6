package replicas

import (
	"context"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// crowd is a broker that leads many partitions with one follower, and clients each of whose requests spans all of them.
type crowd struct {
	*testBroker
	topic      ident.UUID
	partitions int32
	requests   atomic.Uint64 // seeds the order of each request
}

// proposals takes what is proposed until every partition has proposed something.
func (c *crowd) proposals(t *testing.T) map[*Replica]replication.Proposal {
	t.Helper()
	batch := map[*Replica]replication.Proposal{}
	nodetest.Eventually(t, "every partition has a proposal", func() bool {
		for r, p := range c.alterPartition.take() {
			batch[r] = p
		}
		return len(batch) == int(c.partitions)
	})
	return batch
}

// respond settles all of them in one response.
func (c *crowd) respond(batch map[*Replica]replication.Proposal, code replication.Code) {
	resp := kmsg.NewPtrAlterPartitionResponse()
	topic := kmsg.NewAlterPartitionResponseTopic()
	topic.TopidID = c.topic
	for r, proposal := range batch {
		p := kmsg.NewAlterPartitionResponseTopicPartition()
		p.Partition, p.ErrorCode = r.id.Index, int16(code)
		if code == replication.None {
			p.LeaderID, p.LeaderEpoch, p.PartitionEpoch = 0, int32(proposal.LeaderEpoch), proposal.PartitionEpoch+1
			for _, m := range proposal.ISR {
				p.ISR = append(p.ISR, int32(m.ID))
			}
		}
		topic.Partitions = append(topic.Partitions, p)
	}
	resp.Topics = append(resp.Topics, topic)
	c.alterPartition.settle(batch, resp, nil)
}

// commit applies one metadata change that sets the ISR of all partitions.
func (c *crowd) commit(isr ...ident.NodeID) {
	var records []metadata.Record
	for index := range c.partitions {
		r := metadata.NewPartitionChange(2)
		r.TopicID, r.PartitionID, r.ISR = c.topic, index, isr
		records = append(records, r)
	}
	c.Apply(records...)
}

// write gives every partition a record that the follower does not have.
func (c *crowd) write() {
	for index := range c.partitions {
		c.MustWrite("t", index, c.topic, "y")
	}
}

// send passes a request to a handler. Sending the response locks every partition, so a response that is sent under a
// replica's mutex deadlocks.
func (c *crowd) send(body kmsg.Request) kmsg.Response {
	responses := make(chan kmsg.Response, 1)
	h := wire.Header{Key: body.Key(), Version: body.GetVersion(), CorrelationID: 1}
	req := wire.NewRequest(c.T.Context(), h, body, wire.Anonymous, nil, func(raw []byte, err error) {
		for index := range c.partitions {
			if r, ok := c.hosted.get(ident.TopicPartition{Topic: c.topic, Index: index}); ok {
				r.mu.Lock()
				r.nextToken++
				r.mu.Unlock()
			}
		}
		resp := body.ResponseKind()
		resp.SetVersion(body.GetVersion())
		if _, parsed := wire.ParseResponse(raw, resp); err != nil || parsed != nil {
			c.T.Errorf("%s: %v, %v", kmsg.NameForKey(body.Key()), err, parsed)
		}
		responses <- resp
	})
	req.Listener = wire.External
	c.API.Handle(req)
	return <-responses
}

// shuffled is every partition, in an order of its own for each request: what two requests wait for, they meet in
// different orders.
func (c *crowd) shuffled() []int32 {
	var order []int32
	for _, i := range rand.New(rand.NewPCG(1, c.requests.Add(1))).Perm(int(c.partitions)) {
		order = append(order, int32(i))
	}
	return order
}

func (c *crowd) produce() *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = 12, -1, int32(wait.Scaled(time.Minute).Milliseconds())
	topic := kmsg.NewProduceRequestTopic()
	topic.Topic, topic.TopicID = "t", c.topic
	for _, index := range c.shuffled() {
		p := kmsg.NewProduceRequestTopicPartition()
		p.Partition, p.Records = index, batch.NewBuilder(0, -1, 1000).Append(nil, []byte("x")).Build()
		topic.Partitions = append(topic.Partitions, p)
	}
	req.Topics = append(req.Topics, topic)
	return req
}

// fetch requests each partition from its log end, as a follower if id is not negative.
func (c *crowd) fetch(id ident.NodeID, wait time.Duration) *kmsg.FetchRequest {
	req := nodetest.FetchRequest(c.topic, wait, 1, 0)
	if id >= 0 {
		wire.SetFetchReplica(req, int32(id), int64(100+id))
	}
	template := req.Topics[0].Partitions[0]
	req.Topics[0].Partitions = nil
	for _, index := range c.shuffled() {
		r := c.hostedReplica(c.topic, index)
		r.mu.Lock()
		end, visible := r.partition.Log().EndOffset(), r.partition.HighWatermark()
		r.mu.Unlock()
		p := template
		p.Partition, p.FetchOffset = index, int64(visible)
		if id >= 0 {
			p.FetchOffset, p.CurrentLeaderEpoch = int64(end), 1
		}
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	}
	return req
}

// KAFKA-13254: an AlterPartition response advances the high watermark, which completes produces and wakes fetches that
// span many partitions of the same response. Producers, consumers, a follower and timers run concurrently.
func TestAlterPartitionResponsesCauseNoDeadlock(t *testing.T) {
	t.Parallel()
	c := &crowd{testBroker: newTestBroker(t, vfs.NewMem()), topic: ident.UUID{0: 3, 15: 1}, partitions: 32}
	c.env.Config.ReplicaLagTimeMax = wait.Scaled(time.Second)
	c.runTimers()
	c.Register(1)
	c.Apply(nodetest.TopicRecords("t", c.topic, c.partitions, func(p *metadata.PartitionRecord) {
		p.Replicas, p.ISR, p.Directories = []ident.NodeID{0, 1}, []ident.NodeID{0, 1}, []ident.UUID{nodetest.UUID(9, 0), nodetest.UUID(9, 1)}
	})...)

	clients, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	var acknowledged, rejected, fetched atomic.Int64
	for range 4 {
		running.Go(func() {
			for clients.Err() == nil {
				resp := c.send(c.produce()).(*kmsg.ProduceResponse)
				for _, p := range resp.Topics[0].Partitions {
					if p.ErrorCode == 0 {
						acknowledged.Add(1)
					} else {
						rejected.Add(1)
					}
				}
			}
		})
		running.Go(func() {
			for clients.Err() == nil {
				c.send(c.fetch(-1, 50*time.Millisecond))
				fetched.Add(1)
			}
		})
	}
	over := make(chan struct{})
	go func() {
		defer close(over)
		acknowledging := func() {
			t.Helper()
			waited := acknowledged.Load()
			nodetest.Eventually(t, "what waited is acknowledged", func() bool { return acknowledged.Load() >= waited+4*int64(c.partitions) })
		}
		// following has the follower fetch until it is proposed everywhere.
		following := func() map[*Replica]replication.Proposal {
			t.Helper()
			follows, rest := context.WithCancel(t.Context())
			var fetching sync.WaitGroup
			fetching.Go(func() {
				for follows.Err() == nil {
					c.send(c.fetch(1, 0))
				}
			})
			defer fetching.Wait()
			defer rest()
			return c.proposals(t)
		}
		for range 2 {
			// The follower stalls, so producers wait until the metadata removes it from the ISR.
			c.write()
			c.respond(c.proposals(t), replication.None)
			c.commit(0)
			acknowledging()
			// It is proposed, stalls again and is fenced, so producers wait until the controller rejects the proposal.
			proposals := following()
			c.write()
			c.Apply(&metadata.BrokerRegistrationChangeRecord{BrokerID: 1, BrokerEpoch: 101, Fenced: metadata.Fence})
			c.respond(proposals, replication.IneligibleReplica)
			acknowledging()
			c.Apply(&metadata.BrokerRegistrationChangeRecord{BrokerID: 1, BrokerEpoch: 101, Fenced: metadata.Unfence})
			c.respond(following(), replication.None)
			c.commit(0, 1)
		}
		c.write()
		c.respond(c.proposals(t), replication.None)
		c.commit(0) // so that no request waits for the follower any more
	}()
	// A deadlocked broker cannot be closed either, so end the process and print the goroutines.
	stalled := func(what string) {
		debug.SetTraceback("all")
		panic(what)
	}
	select {
	case <-over:
	case <-time.After(wait.Scaled(time.Minute)):
		stalled("the answers, or what they complete, stall")
	}
	stop()
	ended := make(chan struct{})
	go func() { running.Wait(); close(ended) }()
	select {
	case <-ended:
	case <-time.After(wait.Scaled(20 * time.Second)):
		stalled("the clients wait for ever")
	}
	if rejected.Load() > 0 || fetched.Load() == 0 {
		t.Errorf("%d acknowledged, %d rejected, %d fetches", acknowledged.Load(), rejected.Load(), fetched.Load())
	}
	t.Logf("%d acknowledged, %d fetches", acknowledged.Load(), fetched.Load())
}
