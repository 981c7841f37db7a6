package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/history"
)

type topicPartition struct {
	topic string
	index int32
}

func (p topicPartition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.index) }

func partitionsOf(topic string, count int) (all []topicPartition) {
	for index := range int32(count) {
		all = append(all, topicPartition{topic, index})
	}
	return all
}

type leadership struct {
	node  int32
	epoch int32
}

// leaders is what the clients know of who leads, by the highest epoch that any node told.
type leaders struct {
	mu   sync.Mutex
	of   map[topicPartition]leadership
	ends map[int32]int64 // the highest latest offset of each partition of orders
}

func newLeaders() *leaders {
	return &leaders{of: map[topicPartition]leadership{}, ends: map[int32]int64{}}
}

func (l *leaders) learn(of topicPartition, who leadership) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if have, some := l.of[of]; who.node >= 0 && (!some || who.epoch > have.epoch) {
		l.of[of] = who
	}
}

func (l *leaders) leader(of topicPartition) (leadership, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	who, some := l.of[of]
	return who, some
}

func (l *leaders) reached(partition int32, end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ends[partition] = max(l.ends[partition], end)
}

func (l *leaders) highest() map[int32]int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.ends)
}

// probe asks the leaders for the latest offsets under the highest leader epochs that anybody knew before.
func (c *clients) probe(ctx context.Context, every time.Duration) {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		c.learnLeaders(ctx)
		var asked sync.WaitGroup
		for p := range int32(ordersPartitions) {
			asked.Go(func() {
				begin := c.record.now()
				end, epoch, err := c.latest(ctx, ordersTopic, p)
				if err != nil {
					return // it said nothing
				}
				c.seen.reached(p, end)
				c.record.add(ordersTopic, history.Op{
					Kind: history.Probe, Client: "prober", Partition: p, Begin: begin, End: c.record.now(), Epoch: epoch, HighWatermark: end,
				})
			})
		}
		asked.Wait()
	}
}

// learnLeaders asks some node who leads.
func (c *clients) learnLeaders(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range []string{ordersTopic, smallTopic} {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(name)
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, c.admin)
	if err != nil {
		return // the next time
	}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if topic.Topic != nil {
				c.seen.learn(topicPartition{*topic.Topic, p.Partition}, leadership{p.Leader, p.LeaderEpoch})
			}
		}
	}
}

// latest asks a partition's leader for its latest offset: the high watermark, once it has reached the beginning of the
// leader's epoch. The leader answers only under its own epoch (KIP-320).
func (c *clients) latest(ctx context.Context, topic string, partition int32) (end int64, epoch int32, err error) {
	who, known := c.seen.leader(topicPartition{topic, partition})
	if !known {
		return 0, 0, errors.New("nobody has said who leads")
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	t := kmsg.NewListOffsetsRequestTopic()
	t.Topic = topic
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.Timestamp = partition, who.epoch, -1
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	answer, err := c.admin.Broker(int(who.node)).Request(ctx, req)
	if err != nil {
		return 0, 0, err
	}
	resp := answer.(*kmsg.ListOffsetsResponse)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, 0, fmt.Errorf("node %d did not answer what it was asked of %s-%d", who.node, topic, partition)
	}
	if err := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); err != nil {
		return 0, 0, err
	}
	return resp.Topics[0].Partitions[0].Offset, who.epoch, nil
}
