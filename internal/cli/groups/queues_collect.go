package groups

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/visible"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/share"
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
	archives      map[session.GroupPartition]share.Archive
	// leaders may have responded to the viewer, not to the client's principal. They may add only to the partitions in offsets.
	leaders map[int32]session.NodeResult[nodeapi.QueueList]
	// withoutLocks means that the leaders were not queried, because the report does not show locks.
	withoutLocks bool
}

// describeQueues observes the members and offsets of share groups.
func describeQueues(ctx context.Context, client *kgo.Client, groups listing) *queueObservation {
	admin := kadm.NewClient(client)
	o := &queueObservation{listing: groups, described: kadm.DescribedShareGroups{}, offsets: kadm.DescribedShareGroupsOffsets{}}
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
	return o
}

// collectQueues is describeQueues with the locks, the archives and the lag in time.
func (r request) collectQueues(ctx context.Context, client *kgo.Client) (*queueObservation, error) {
	groups, err := r.list(ctx, client)
	if err != nil {
		return nil, err
	}
	o := describeQueues(ctx, client, groups)
	var archives sync.WaitGroup // It waits for the same leaders as the other requests. The report shows what is missing.
	archives.Go(func() { o.archives, _ = session.Archives(ctx, client, slices.Collect(maps.Keys(o.offsets))...) })
	o.queryLeaders(ctx, kadm.NewClient(client), r.windowReader(ctx, client))
	o.observeAges(ctx, client)
	archives.Wait()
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

// A windowReader returns the windows on a broker.
type windowReader = func(ctx context.Context, broker int32) (nodeapi.QueueList, error)

// windowReader uses the nodes' HTTP port, which every release has, unless the caller is a tenant and cannot reach that.
func (r request) windowReader(ctx context.Context, client *kgo.Client) windowReader {
	if r.cluster.Tenant() == "" {
		return session.Getter[nodeapi.QueueList](ctx, r.cluster, nodeapi.QueuesPath, url.Values{"group": r.names})
	}
	return func(ctx context.Context, broker int32) (nodeapi.QueueList, error) {
		return session.Query(ctx, client.Broker(int(broker)), visible.QueuesQuery, cmp.Or(r.names...))
	}
}

func (o *queueObservation) queryLeaders(ctx context.Context, admin *kadm.Client, read windowReader) {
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
	o.leaders = session.EachNode(ctx, slices.Collect(maps.Keys(leaders)), read)
}
