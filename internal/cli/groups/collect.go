package groups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/internal/nodeapi"
)

const (
	// consumerProtocol is the group type of KIP-848.
	consumerProtocol = "consumer"
	// groupsPerRequest keeps requests far below the brokers' limit on decoded requests.
	groupsPerRequest = 200
)

// observation holds the brokers' responses. A group or partition is missing from a map if its request failed.
type observation struct {
	listed    kadm.ListedGroups
	classic   kadm.DescribedGroups
	consumer  kadm.DescribedConsumerGroups
	committed kadm.FetchOffsetsResponses
	ends      kadm.ListedOffsets
	// tails has the partitions in which a group is behind the end.
	tails map[string]map[int32]nodeapi.Tail
	// unlisted has the reasons why listed may lack groups.
	unlisted []string
	// denied has the groups and topics that the client has learned of, but may not describe.
	denied []hwv1alpha1.ACLResource
}

// withoutDenied calls request for names. kadm fails a request as a whole if the client may not describe one of its
// resources, so it then repeats the request for each name.
func (o *observation) withoutDenied(resource hwv1alpha1.ACLResourceType, names []string, request func(...string) error) {
	if len(names) == 0 {
		return
	}
	switch denied := session.DeniedResource(request(names...)); {
	case denied != "" && len(names) > 1:
		for _, name := range names {
			o.withoutDenied(resource, []string{name}, request)
		}
	case denied == resource:
		o.denied = append(o.denied, hwv1alpha1.ACLResource{Type: resource, Name: names[0]})
	}
}

func (o *observation) isDenied(resource hwv1alpha1.ACLResourceType, name string) bool {
	return slices.Contains(o.denied, hwv1alpha1.ACLResource{Type: resource, Name: name})
}

// collect observes the named groups, or all groups if names is empty. It lists the groups first, because looking up
// the coordinator of an unknown group would create the offsets topic.
func collect(ctx context.Context, client *kgo.Client, names []string) (*observation, error) {
	admin := kadm.NewClient(client)
	o := &observation{classic: kadm.DescribedGroups{}, consumer: kadm.DescribedConsumerGroups{}, committed: kadm.FetchOffsetsResponses{}, ends: kadm.ListedOffsets{}}
	if err := o.list(ctx, admin); err != nil {
		return nil, err
	}
	if len(names) > 0 {
		maps.DeleteFunc(o.listed, func(name string, _ kadm.ListedGroup) bool { return !slices.Contains(names, name) })
		if len(o.listed) == len(names) {
			o.unlisted = nil
		}
	}
	// report names each group and partition that is missing from the responses, so partial failures need no handling.
	for batch := range slices.Chunk(o.listed.Groups(), groupsPerRequest) {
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
				o.consumer[names[0]] = kadm.DescribedConsumerGroup{Err: errors.New(notAllowed + " on a topic that they consume")}
			}
			return err
		})
		batch = slices.DeleteFunc(batch, func(name string) bool { return o.isDenied(hwv1alpha1.ResourceGroup, name) })
		if len(batch) == 0 {
			continue
		}
		maps.Copy(o.committed, admin.FetchManyOffsets(ctx, batch...))
	}
	// End offsets are read last, so that they are not behind the committed offsets.
	partitions := o.committed.CommittedPartitions()
	partitions.Merge(o.classic.AssignedPartitions())
	partitions.Merge(o.consumer.AssignedPartitions())
	o.withoutDenied(hwv1alpha1.ResourceTopic, partitions.Topics(), func(topics ...string) error {
		ends, err := admin.ListEndOffsets(ctx, topics...)
		maps.Copy(o.ends, ends)
		return err
	})
	o.tails = session.Tails(ctx, client, o.behind())
	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, ctx.Err()
	}
	return o, nil
}

// behind returns the lowest committed offset of each partition in which a group is behind the end.
func (o *observation) behind() map[string]map[int32]int64 {
	lowest := map[string]map[int32]int64{}
	for _, group := range o.committed {
		group.Fetched.Each(func(c kadm.OffsetResponse) {
			if end, _ := o.ends.Lookup(c.Topic, c.Partition); c.Err != nil || c.At < 0 || c.At >= end.Offset {
				return
			}
			if lowest[c.Topic] == nil {
				lowest[c.Topic] = map[int32]int64{}
			}
			if other, found := lowest[c.Topic][c.Partition]; !found || c.At < other {
				lowest[c.Topic][c.Partition] = c.At
			}
		})
	}
	return lowest
}

func (o *observation) list(ctx context.Context, admin *kadm.Client) error {
	metadata, err := admin.Metadata(ctx, coordinatortopic.Offsets)
	if err != nil && session.DeniedResource(err) == "" { // Few principals may describe it, and it only adds a warning.
		return fmt.Errorf("read the metadata of %s: %w", coordinatortopic.Offsets, err)
	}
	leaderless := 0
	for _, p := range metadata.Topics[coordinatortopic.Offsets].Partitions {
		if p.Leader < 0 {
			leaderless++
		}
	}
	if leaderless > 0 {
		o.unlisted = append(o.unlisted, fmt.Sprintf("groups may be missing: no leader for %s of %s", session.Count(leaderless, "partition"), coordinatortopic.Offsets))
	}
	if o.listed, err = admin.ListGroups(ctx); err == nil {
		return nil
	}
	shards, partial := errors.AsType[*kadm.ShardErrors](err)
	if !partial || shards.AllFailed {
		return fmt.Errorf("list groups: %w", err)
	}
	for _, shard := range shards.Errs {
		o.unlisted = append(o.unlisted, fmt.Sprintf("groups may be missing: broker %d did not list its groups: %v", shard.Broker.NodeID, shard.Err))
	}
	slices.Sort(o.unlisted)
	return nil
}
