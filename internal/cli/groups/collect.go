package groups

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// consumerProtocol is the group type of KIP-848.
const consumerProtocol = "consumer"

// observation holds the brokers' responses. A group or partition is missing from a map if its request failed.
type observation struct {
	listing
	classic   kadm.DescribedGroups
	consumer  kadm.DescribedConsumerGroups
	committed kadm.FetchOffsetsResponses
	ends      kadm.ListedOffsets
	// tails has the partitions in which a group is behind the end.
	tails map[string]map[int32]nodeapi.Tail
	ages  observedAges
}

// describeGroups observes the members and offsets of consumer groups.
func describeGroups(ctx context.Context, client *kgo.Client, groups listing) *observation {
	admin := kadm.NewClient(client)
	o := &observation{
		listing: groups, classic: kadm.DescribedGroups{}, consumer: kadm.DescribedConsumerGroups{},
		committed: kadm.FetchOffsetsResponses{}, ends: kadm.ListedOffsets{},
	}
	// report names each group and partition that is missing from the responses, so partial failures need no handling.
	for batch := range slices.Chunk(o.listed.Groups(), session.GroupsPerRequest) {
		isConsumer := func(name string) bool { return o.listed[name].GroupType == consumerProtocol }
		o.withoutDenied(hwv1alpha1.ResourceGroup, slices.DeleteFunc(slices.Clone(batch), isConsumer), func(names ...string) error {
			described, err := admin.DescribeGroups(ctx, names...)
			maps.Copy(o.classic, described)
			return err
		})
		consumers := slices.DeleteFunc(slices.Clone(batch), func(name string) bool { return !isConsumer(name) })
		o.withoutDenied(hwv1alpha1.ResourceGroup, consumers, func(names ...string) error {
			described, err := admin.DescribeConsumerGroups(ctx, names...)
			maps.Copy(o.consumer, described)
			if len(names) == 1 && session.DeniedResource(err) == hwv1alpha1.ResourceTopic {
				o.consumer[names[0]] = kadm.DescribedConsumerGroup{Err: errTopicNotAllowed}
			}
			return err
		})
		if batch = o.allowedGroups(batch); len(batch) == 0 {
			continue
		}
		maps.Copy(o.committed, admin.FetchManyOffsets(ctx, batch...))
	}
	return o
}

// collect is describeGroups with the lag.
func collect(ctx context.Context, client *kgo.Client, groups listing) (*observation, error) {
	o, admin := describeGroups(ctx, client, groups), kadm.NewClient(client)
	// End offsets are read last, so that they are not behind the committed offsets.
	partitions := o.committed.CommittedPartitions()
	partitions.Merge(o.classic.AssignedPartitions())
	partitions.Merge(o.consumer.AssignedPartitions())
	o.withoutDenied(hwv1alpha1.ResourceTopic, partitions.Topics(), func(topics ...string) error {
		ends, err := admin.ListEndOffsets(ctx, topics...)
		maps.Copy(o.ends, ends)
		return err
	})
	behind := o.behind()
	o.tails = session.Tails(ctx, client, lowestOffsets(behind))
	o.ages = queryAges(ctx, client, behind)
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, ctx.Err()
	}
	return o, nil
}

// behind returns the committed offsets that are below the end of their partitions.
func (o *observation) behind() (positions []nodeapi.Position) {
	for _, group := range o.committed {
		group.Fetched.Each(func(c kadm.OffsetResponse) {
			if end, _ := o.ends.Lookup(c.Topic, c.Partition); c.Err == nil && c.At >= 0 && c.At < end.Offset {
				positions = append(positions, nodeapi.Position{Topic: c.Topic, Partition: c.Partition, Offset: c.At})
			}
		})
	}
	return positions
}

// lowestOffsets returns the lowest offset of each partition.
func lowestOffsets(positions []nodeapi.Position) map[string]map[int32]int64 {
	lowest := map[string]map[int32]int64{}
	for _, p := range positions {
		if lowest[p.Topic] == nil {
			lowest[p.Topic] = map[int32]int64{}
		}
		if other, found := lowest[p.Topic][p.Partition]; !found || p.Offset < other {
			lowest[p.Topic][p.Partition] = p.Offset
		}
	}
	return lowest
}
