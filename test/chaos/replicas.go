package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// replica is one copy of a partition.
type replica struct {
	topicPartition
	topicID ident.UUID
	node    ident.NodeID
}

// partition returns the committed state of a partition.
func (a *audit) partition(p topicPartition) (topicID ident.UUID, _ *metadata.Partition, _ error) {
	image, err := a.current()
	if err != nil {
		return topicID, nil, err
	}
	if topic, ok := image.Topic(p.topic); ok {
		if partition, ok := topic.Partition(p.index); ok {
			return topic.ID, partition, nil
		}
	}
	return topicID, nil, fmt.Errorf("there is no partition %s", p)
}

func (a *audit) replicasOf(p topicPartition) (replicas []replica, err error) {
	topicID, partition, err := a.partition(p)
	if err != nil {
		return nil, err
	}
	for _, node := range partition.Replicas {
		replicas = append(replicas, replica{p, topicID, node})
	}
	return replicas, nil
}

// The isolation levels of a Fetch.
const readUncommitted, readCommitted int8 = 0, 1

// bucketWait lets a leader load records from the bucket. Until it has them, it responds without any.
const bucketWait = time.Second

// readReplica returns the records that a consumer of a replica receives from the offsets [from, to).
func (c *clients) readReplica(ctx context.Context, r replica, from, to int64, isolation int8) (records []*kgo.Record, _ error) {
	options := kgo.ProcessFetchPartitionOpts{Offset: from, Topic: r.topic, Partition: r.index}
	if isolation == readCommitted {
		options.IsolationLevel = kgo.ReadCommitted()
	}
	for options.Offset < to {
		response, err := c.fetchReplica(ctx, r, options.Offset, isolation, bucketWait)
		if err != nil {
			return nil, err
		}
		fetched, next := kgo.ProcessFetchPartition(options, response, kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil || next <= options.Offset {
			return nil, errors.Join(fmt.Errorf("no progress at offset %d, below the end %d", options.Offset, to), fetched.Err)
		}
		for _, record := range fetched.Records {
			if record.Offset < to {
				records = append(records, record)
			}
		}
		options.Offset = next
	}
	return records, nil
}

// fetchReplica reads from the replica itself. An in-sync follower serves any consumer that names a rack (KIP-392), and a leader
// does not redirect it because no broker is in that rack.
func (c *clients) fetchReplica(ctx context.Context, r replica, offset int64, isolation int8, wait time.Duration) (*kmsg.FetchResponseTopicPartition, error) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = r.index, offset, 1<<20
	request := kmsg.NewPtrFetchRequest()
	request.Rack, request.IsolationLevel = "soak", isolation
	request.MinBytes, request.MaxWaitMillis = 1, int32(wait.Milliseconds())
	request.Topics = []kmsg.FetchRequestTopic{{Topic: r.topic, TopicID: r.topicID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	response, err := request.RequestWith(ctx, c.admin.Broker(int(r.node)))
	if err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return nil, fmt.Errorf("the response to a fetch has the error code %d and no partition", response.ErrorCode)
	}
	p := &response.Topics[0].Partitions[0]
	if p.ErrorCode != 0 || p.PreferredReadReplica >= 0 {
		return nil, fmt.Errorf("a fetch at offset %d got the error code %d and the preferred replica %d", offset, p.ErrorCode, p.PreferredReadReplica)
	}
	return p, nil
}
