package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/test/history"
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

// readReplicas checks one replica after another, skipping those that a fault makes unreadable.
func (l *logs) readReplicas(ctx context.Context) {
	for i := 0; rest(ctx, 500*time.Millisecond); i++ {
		replicas, _ := l.audit.replicasOf(l.partitions[i%len(l.partitions)])
		for _, r := range replicas {
			_, _ = l.checkReplica(ctx, r)
		}
	}
}

// checkCompacted returns nil if a replica has the records below end, and no value that one of them has replaced.
//
// Retention alone can satisfy that, so a replica of a compacted topic must also lack a record between end and its high
// watermark, above its log start. If it has been in sync since end was sent, only its own cleaner can have removed that.
func (l *logs) checkCompacted(ctx context.Context, r replica, end int64) error {
	snapshot, err := l.checkReplica(ctx, r)
	if err != nil {
		return err
	}
	var uncompacted int
	l.clients.record.stream(r.topicPartition, func(s *history.Stream) { uncompacted = s.Uncompacted(snapshot, end) })
	switch {
	case snapshot.HighWatermark < end || uncompacted > 0:
		err = fmt.Errorf("the high watermark is %d, and %d values remain that records below offset %d have replaced", snapshot.HighWatermark, uncompacted, end)
	case l.configs[r.topic].Compact && snapshot.Compacted(end) == 0:
		err = fmt.Errorf("compaction has removed no record from offset %d to %d", max(end, snapshot.LogStart), snapshot.HighWatermark)
	default:
		return nil
	}
	rest(ctx, time.Second) // reading a replica is too expensive to repeat immediately
	return err
}

// checkReplica reads a replica and checks it against the partition's stream.
//
// A read takes several fetches, between which compaction can remove a value and then its tombstone. Records only ever
// disappear, so 2 equal reads show the replica as it was at an instant between them.
func (l *logs) checkReplica(ctx context.Context, r replica) (history.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, acked := l.progress(r.topicPartition)
	bounds, err := l.fetch(ctx, r, acked)
	if err != nil {
		return history.Snapshot{}, err
	}
	snapshot := history.Snapshot{Replica: fmt.Sprint("node ", r.node), LogStart: bounds.LogStartOffset, HighWatermark: bounds.HighWatermark}
	if snapshot.Records, err = l.readRange(ctx, r, snapshot.LogStart, snapshot.HighWatermark); err != nil {
		return snapshot, err
	}
	again, err := l.readRange(ctx, r, snapshot.LogStart, snapshot.HighWatermark)
	if err != nil || !slices.Equal(again, snapshot.Records) {
		return snapshot, errors.Join(errors.New("the replica changed during the read"), err)
	}
	snapshot.End = l.clients.record.now()
	l.clients.record.stream(r.topicPartition, func(s *history.Stream) { s.CheckSnapshot(snapshot) })
	l.snapshots.Add(1)
	return snapshot, nil
}

func (l *logs) readRange(ctx context.Context, r replica, from, to int64) (records []history.KeyedRecord, err error) {
	for from < to {
		response, err := l.fetch(ctx, r, from)
		if err != nil {
			return nil, err
		}
		fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: from, Topic: r.topic, Partition: r.index}, response, kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil || next <= from {
			return nil, errors.Join(fmt.Errorf("no progress at offset %d, below the high watermark %d", from, to), fetched.Err)
		}
		for _, record := range fetched.Records {
			if record.Offset < to {
				key, _ := strconv.ParseUint(string(record.Key), 10, 64) // a garbled key becomes 0, which no record has
				records = append(records, history.KeyedRecord{Record: read(record), Key: key})
			}
		}
		from = next
	}
	return records, nil
}

// fetch reads from the replica itself. An in-sync follower serves any consumer that names a rack (KIP-392), and a leader
// does not redirect it because no broker is in that rack.
func (l *logs) fetch(ctx context.Context, r replica, offset int64) (*kmsg.FetchResponseTopicPartition, error) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = r.index, offset, 1<<20
	request := kmsg.NewPtrFetchRequest()
	request.Rack = "soak"
	request.Topics = []kmsg.FetchRequestTopic{{Topic: r.topic, TopicID: r.topicID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	response, err := request.RequestWith(ctx, l.clients.admin.Broker(int(r.node)))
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
