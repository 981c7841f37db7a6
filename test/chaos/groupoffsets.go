package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/test/history"
)

const offsetsPartitions = 50

// neighbor returns another group id in the same partition of the offsets topic.
func neighbor(id string) string {
	for i := 0; ; i++ {
		if other := fmt.Sprint("neighbor-", i); group.PartitionFor(other, offsetsPartitions) == group.PartitionFor(id, offsetsPartitions) {
			return other
		}
	}
}

// lookupTopicID returns the id by which the latest versions of the offset requests address a topic.
func lookupTopicID(ctx context.Context, client *kgo.Client, topic string) ([16]byte, error) {
	request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	response, err := client.RequestCachedMetadata(ctx, request, time.Minute)
	if err != nil {
		return [16]byte{}, err
	}
	return response.Topics[0].TopicID, kerr.ErrorForCode(response.Topics[0].ErrorCode)
}

// confirmedCoordinator returns a group's coordinator after it has replicated a write. As in Kafka, a deposed coordinator
// serves stale offsets without RequireStable until it learns of its successor, but it cannot commit for a neighboring group.
func (c *clients) confirmedCoordinator(ctx context.Context, id string) (*kgo.Broker, error) {
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKeys = []string{id}
	found, err := find.RequestWith(ctx, c.admin)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(found.Coordinators[0].ErrorCode); err != nil {
		return nil, err
	}
	broker := c.admin.Broker(int(found.Coordinators[0].NodeID))
	topicID, err := lookupTopicID(ctx, c.admin, ordersTopic)
	if err != nil {
		return nil, err
	}
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group = neighbor(id)
	commit.Topics = []kmsg.OffsetCommitRequestTopic{{
		Topic: ordersTopic, TopicID: topicID,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: c.record.now()}},
	}}
	committed, err := commit.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	return broker, kerr.ErrorForCode(committed.Topics[0].Partitions[0].ErrorCode)
}

// fetchOffsets records and returns a group's committed offsets.
func (c *clients) fetchOffsets(ctx context.Context, id string) (map[int32]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	begin := c.record.now()
	broker, err := c.confirmedCoordinator(ctx, id)
	if err != nil {
		return nil, err
	}
	fetch := kmsg.NewPtrOffsetFetchRequest()
	fetch.Groups = []kmsg.OffsetFetchRequestGroup{{Group: id, MemberEpoch: -1}}
	fetched, err := fetch.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	end, offsets := c.record.now(), map[int32]int64{}
	if err := kerr.ErrorForCode(fetched.Groups[0].ErrorCode); err != nil {
		return nil, err
	}
	for _, t := range fetched.Groups[0].Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, err
			}
			offsets[p.Partition] = p.Offset
		}
	}
	for p := range int32(ordersPartitions) {
		if _, committed := offsets[p]; !committed {
			offsets[p] = history.NoOffset
		}
		c.record.add(ordersTopic, history.Op{Kind: history.OffsetFetch, Group: id, Client: "admin", Partition: p, Begin: begin, End: end, Offset: offsets[p]})
	}
	return offsets, nil
}

// awaitGroups waits until every group has committed the records that exist now. A stuck group violates nothing in the
// history. The timeout lets a lost member's session of 45 s expire.
func (c *clients) awaitGroups(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(90*time.Second))
	defer cancel()
	ends := c.seen.highest()
	for _, g := range groups {
		if err := c.awaitGroup(ctx, g.Group, ends); err != nil {
			return err
		}
	}
	return nil
}

// awaitGroup waits until a group has committed at least the given offsets.
func (c *clients) awaitGroup(ctx context.Context, id string, ends map[int32]int64) error {
	for {
		offsets, err := c.fetchOffsets(ctx, id)
		if err == nil && reached(offsets, ends) {
			return nil
		}
		if !rest(ctx, commitInterval) {
			return errors.Join(fmt.Errorf("group %s has committed %v, want at least %v", id, offsets, ends), err)
		}
	}
}
