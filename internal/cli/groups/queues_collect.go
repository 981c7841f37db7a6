package groups

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// queueObservation holds the brokers' responses. A group or topic is missing from a map if its request failed.
type queueObservation struct {
	listing
	described kadm.DescribedShareGroups
	offsets   kadm.DescribedShareGroupsOffsets
	topics    kadm.TopicDetails
	ages      observedAges
	// readCommitted has the groups with that isolation level.
	readCommitted map[string]bool
	// leaders responded to the viewer, not to the client's principal. They may add only to the partitions in offsets.
	leaders map[int32]session.NodeResult[nodeapi.QueueList]
}

// describeQueues observes the members and offsets of the share group in names, or of all if names is empty.
func describeQueues(
	ctx context.Context, c *session.Cluster, client *kgo.Client, names []string,
) (*queueObservation, error) {
	if err := c.CheckQueues(ctx, client); err != nil {
		return nil, err
	}
	return describeShareGroups(ctx, client, names)
}

// describeShareGroups is describeQueues for a cluster that may have no queues enabled.
func describeShareGroups(ctx context.Context, client *kgo.Client, names []string) (*queueObservation, error) {
	admin := kadm.NewClient(client)
	o := &queueObservation{described: kadm.DescribedShareGroups{}, offsets: kadm.DescribedShareGroupsOffsets{}}
	if err := o.list(ctx, client, shareGroups, names); err != nil {
		return nil, err
	}
	for batch := range slices.Chunk(o.listed.Groups(), session.GroupsPerRequest) {
		o.withoutDenied(hwv1alpha1.ResourceGroup, batch, func(names ...string) error {
			described, err := admin.DescribeShareGroups(ctx, names...)
			maps.Copy(o.described, described)
			if len(names) == 1 && session.DeniedResource(err) == hwv1alpha1.ResourceTopic {
				o.described[names[0]] = kadm.DescribedShareGroup{Err: errTopicNotAllowed}
			}
			return err
		})
		o.withoutDenied(hwv1alpha1.ResourceGroup, o.allowedGroups(batch), func(names ...string) error {
			offsets, err := admin.DescribeShareGroupOffsets(ctx, names...)
			maps.Copy(o.offsets, offsets)
			return err
		})
	}
	return o, nil
}

// collectQueues is describeQueues with the locks and the lag in time.
func collectQueues(
	ctx context.Context, c *session.Cluster, client *kgo.Client, names []string,
) (*queueObservation, error) {
	o, err := describeQueues(ctx, c, client, names)
	if err != nil {
		return nil, err
	}
	o.queryLeaders(ctx, c, kadm.NewClient(client), url.Values{"group": names})
	o.observeAges(ctx, client)
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, ctx.Err()
	}
	return o, nil
}

func (o *queueObservation) observeAges(ctx context.Context, client *kgo.Client) {
	o.readCommitted = readCommittedQueues(ctx, client, slices.Collect(maps.Keys(o.offsets)))
	o.ages = queryAges(ctx, client, o.behind())
}

// behind returns the start offsets that have lag.
func (o *queueObservation) behind() (positions []nodeapi.Position) {
	for name, group := range o.offsets {
		for _, offset := range group.Offsets.Sorted() {
			if offset.StartOffset >= 0 && offset.Lag > 0 {
				positions = append(positions, o.startOf(name, offset))
			}
		}
	}
	return positions
}

func (o *queueObservation) startOf(group string, offset kadm.ShareOffset) nodeapi.Position {
	return nodeapi.Position{Topic: offset.Topic, Partition: offset.Partition, Offset: offset.StartOffset, Uncommitted: !o.readCommitted[group]}
}

func (o *queueObservation) queryLeaders(ctx context.Context, c *session.Cluster, admin *kadm.Client, query url.Values) {
	topics, leaders := map[string]bool{}, map[int32]bool{}
	for _, group := range o.offsets {
		for topic := range group.Offsets {
			topics[topic] = true
		}
	}
	if len(topics) == 0 {
		return
	}
	metadata, _ := admin.Metadata(ctx, slices.Collect(maps.Keys(topics))...) // report names what is missing.
	o.topics = metadata.Topics
	o.topics.EachPartition(func(p kadm.PartitionDetail) { leaders[p.Leader] = true })
	delete(leaders, noLeader)
	get := session.Getter[nodeapi.QueueList](ctx, c, nodeapi.QueuesPath, query)
	o.leaders = session.EachNode(ctx, slices.Collect(maps.Keys(leaders)), get)
}
