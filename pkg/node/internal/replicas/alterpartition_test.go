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

	"github.com/highwater-io/highwater/internal/testkit/testscale"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/nodetest"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/vfs"
	"github.com/highwater-io/highwater/pkg/wire"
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
		for r, p := range c.alterer.take() {
			batch[r] = p
		}
		return len(batch) == int(c.partitions)
	})
	return batch
}

// answer settles all of them in one answer.
func (c *crowd) answer(batch map[*Replica]replication.Proposal, code replication.Code) {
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
	c.alterer.settle(batch, resp, nil)
}

// commit has the metadata bring an ISR to all partitions at once.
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

// ask hands a request to a handler. Who sends the answer may do what it likes meanwhile, here with every partition: an
// answer that leaves under a replica's mutex never comes back from there.
func (c *crowd) ask(body kmsg.Request) kmsg.Response {
	answers := make(chan kmsg.Response, 1)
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
		answers <- resp
	})
	req.Listener = wire.External
	c.API.Handle(req)
	return <-answers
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
	req.Version, req.Acks, req.TimeoutMillis = 12, -1, int32(testscale.Duration(time.Minute).Milliseconds())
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

// fetch asks each partition for what is behind its end; as a follower when id is not negative.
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

// KAFKA-13254: an answer to AlterPartition moves the high watermark, which completes produces and wakes fetches that
// span many partitions of the same answer. Producers, consumers, a follower and timers go on meanwhile.
func TestAnswersOfAlterPartitionStallNobody(t *testing.T) {
	t.Parallel()
	c := &crowd{testBroker: newTestBroker(t, vfs.NewMem()), topic: ident.UUID{0: 3, 15: 1}, partitions: 32}
	c.env.Config.ReplicaLagTimeMax = testscale.Duration(time.Second)
	c.runTimers()
	c.Register(1)
	c.Apply(nodetest.TopicRecords("t", c.topic, c.partitions, func(p *metadata.PartitionRecord) {
		p.Replicas, p.ISR, p.Directories = []ident.NodeID{0, 1}, []ident.NodeID{0, 1}, []ident.UUID{nodetest.UUID(9, 0), nodetest.UUID(9, 1)}
	})...)

	clients, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	var acknowledged, refused, fetched atomic.Int64
	for range 4 {
		running.Go(func() {
			for clients.Err() == nil {
				answer := c.ask(c.produce()).(*kmsg.ProduceResponse)
				for _, p := range answer.Topics[0].Partitions {
					if p.ErrorCode == 0 {
						acknowledged.Add(1)
					} else {
						refused.Add(1)
					}
				}
			}
		})
		running.Go(func() {
			for clients.Err() == nil {
				c.ask(c.fetch(-1, 50*time.Millisecond))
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
					c.ask(c.fetch(1, 0))
				}
			})
			defer fetching.Wait()
			defer rest()
			return c.proposals(t)
		}
		for range 2 {
			// The follower stands still: whoever produces waits for it until the metadata has it out.
			c.write()
			c.answer(c.proposals(t), replication.None)
			c.commit(0)
			acknowledging()
			// It is proposed, stands still again, and is fenced: all wait for it until the answer that refuses it.
			proposals := following()
			c.write()
			c.Apply(&metadata.BrokerRegistrationChangeRecord{BrokerID: 1, BrokerEpoch: 101, Fenced: metadata.Fence})
			c.answer(proposals, replication.IneligibleReplica)
			acknowledging()
			c.Apply(&metadata.BrokerRegistrationChangeRecord{BrokerID: 1, BrokerEpoch: 101, Fenced: metadata.Unfence})
			c.answer(following(), replication.None)
			c.commit(0, 1)
		}
		c.write()
		c.answer(c.proposals(t), replication.None)
		c.commit(0) // so that nobody waits for the follower any more
	}()
	// A broker with a deadlock can't be closed either: this ends the process, and shows who waits for whom.
	stalled := func(what string) {
		debug.SetTraceback("all")
		panic(what)
	}
	select {
	case <-over:
	case <-time.After(testscale.Duration(time.Minute)):
		stalled("the answers, or what they complete, stall")
	}
	stop()
	ended := make(chan struct{})
	go func() { running.Wait(); close(ended) }()
	select {
	case <-ended:
	case <-time.After(testscale.Duration(20 * time.Second)):
		stalled("the clients wait for ever")
	}
	if refused.Load() > 0 || fetched.Load() == 0 {
		t.Errorf("%d acknowledged, %d refused, %d fetches", acknowledged.Load(), refused.Load(), fetched.Load())
	}
	t.Logf("%d acknowledged, %d fetches", acknowledged.Load(), fetched.Load())
}
