package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/history"
)

const (
	smallClients = 3
	topicClients = 2
	maxRest      = 1500 * time.Millisecond // of each between what it does
)

// useSmall appends one record at a time to the small topic, or reads all of it.
func (c *clients) useSmall(ctx context.Context, p *producer, random *rand.Rand) {
	for rest(ctx, time.Duration(random.Int64N(int64(maxRest)))) {
		if random.IntN(3) > 0 {
			done := make(chan struct{})
			p.send(smallTopic, 0, func() { close(done) })
			select {
			case <-done:
			case <-ctx.Done():
				return
			}
			continue
		}
		op := history.Op{Kind: history.Read, Client: p.name, Begin: c.record.now()}
		end, epoch, err := c.latest(ctx, smallTopic, 0)
		op.End, op.Epoch = c.record.now(), epoch
		if err != nil {
			continue
		}
		// What is below the latest offset does not change: when it is read says nothing.
		limited, cancel := context.WithTimeout(ctx, 30*time.Second)
		op.Records, err = c.below(limited, smallTopic, 0, end)
		cancel()
		if err == nil {
			c.record.add(smallTopic, op)
		}
	}
}

// ledger hands out the topics that the clients make, grow and delete, each for so many requests.
type ledger struct {
	mu   sync.Mutex
	uses int
}

const usesOfATopic = 40

func (l *ledger) topic() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.uses++
	return fmt.Sprintf("ledger-%d", (l.uses-1)/usesOfATopic)
}

// useTopics makes, grows and deletes topics; each request goes to some data node, which passes it on to the controller
// once.
func (c *clients) useTopics(ctx context.Context, book *ledger, random *rand.Rand) {
	for rest(ctx, time.Duration(random.Int64N(int64(maxRest)))) {
		c.record.addTopic(c.changeTopic(ctx, book.topic(), random))
	}
}

// changeTopic sends one random request about a topic.
func (c *clients) changeTopic(ctx context.Context, topic string, random *rand.Rand) history.TopicOp {
	op := history.TopicOp{Topic: topic, Action: []history.TopicAction{history.Create, history.Create, history.Grow, history.Delete}[random.IntN(4)]}
	if op.Action == history.Grow {
		op.Partitions = 1 + random.IntN(5)
	}
	op.Begin = c.record.now()
	op.Answer = c.askTopic(ctx, int(random.Int32N(dataNodes)), op)
	op.End = c.record.now()
	return op
}

// askTopic sends the request once.
func (c *clients) askTopic(ctx context.Context, node int, op history.TopicOp) history.TopicAnswer {
	const timeoutMillis = 5000
	ctx, cancel := context.WithTimeout(ctx, 8*time.Second)
	defer cancel()
	broker := c.admin.Broker(node)
	switch op.Action {
	case history.Create:
		req := kmsg.NewPtrCreateTopicsRequest()
		req.TimeoutMillis = timeoutMillis
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = op.Topic, 1, 1
		req.Topics = append(req.Topics, topic)
		if resp, err := req.RequestWith(ctx, broker); err == nil && len(resp.Topics) == 1 {
			return answerOf(resp.Topics[0].ErrorCode)
		}
	case history.Grow:
		req := kmsg.NewPtrCreatePartitionsRequest()
		req.TimeoutMillis = timeoutMillis
		topic := kmsg.NewCreatePartitionsRequestTopic()
		topic.Topic, topic.Count = op.Topic, int32(op.Partitions)
		req.Topics = append(req.Topics, topic)
		if resp, err := req.RequestWith(ctx, broker); err == nil && len(resp.Topics) == 1 {
			return answerOf(resp.Topics[0].ErrorCode)
		}
	case history.Delete:
		req := kmsg.NewPtrDeleteTopicsRequest()
		req.TimeoutMillis = timeoutMillis
		topic := kmsg.NewDeleteTopicsRequestTopic()
		topic.Topic = kmsg.StringPtr(op.Topic)
		req.Topics, req.TopicNames = append(req.Topics, topic), []string{op.Topic}
		if resp, err := req.RequestWith(ctx, broker); err == nil && len(resp.Topics) == 1 {
			return answerOf(resp.Topics[0].ErrorCode)
		}
	}
	return history.NoAnswer
}

func answerOf(code int16) history.TopicAnswer {
	switch refused := kerr.ErrorForCode(code); {
	case refused == nil:
		return history.Done
	case errors.Is(refused, kerr.TopicAlreadyExists):
		return history.Exists
	case errors.Is(refused, kerr.UnknownTopicOrPartition):
		return history.Missing
	case errors.Is(refused, kerr.InvalidPartitions):
		return history.TooFew
	case errors.Is(refused, kerr.InvalidReplicationFactor):
		return history.NotDecided // too few nodes are there to hold it
	}
	return history.NoAnswer
}
