package coordinator

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// rangeMaxAge is how long a range is used after its leader stops responding, so that a failover interrupts no series.
	rangeMaxAge = time.Minute
	// rangesPerRequest bounds the partitions of one ListOffsets request.
	rangesPerRequest = 2000

	timestampLatest, timestampEarliest = -1, -2
)

// RequestFunc sends a request to the broker at an address.
type RequestFunc func(ctx context.Context, address string, request kmsg.Request) (kmsg.Response, error)

// leaderRange is a partition's range as its leader last reported it.
type leaderRange struct {
	logRange
	topic *metadata.Topic
	index int32
	epoch ident.Epoch
	// searched is the offset up to which the leader of this epoch has looked for the visible end, so an idle log is not read.
	searched int64
	// expires is zero if the range was never reported.
	expires ident.Instant
}

// rangeCache holds the ranges of the partitions that have committed offsets. It is not safe for concurrent use.
type rangeCache struct {
	request RequestFunc
	ranges  map[ident.TopicPartition]*leaderRange
}

// refresh queries the leaders of the groups' partitions concurrently until ctx ends, and forgets all other partitions.
func (c *rangeCache) refresh(ctx context.Context, now ident.Instant, image *metadata.Image, groups []group.Summary) rangeFunc {
	var queries sync.WaitGroup
	for leader, partitions := range c.track(image, groups) {
		if address, ok := InternalAddress(image, leader); ok {
			queries.Go(func() { c.query(ctx, now, address, partitions) })
		}
	}
	queries.Wait()
	return func(name string, index int32) (logRange, bool) {
		if topic, exists := image.Topic(name); exists {
			if r := c.ranges[ident.TopicPartition{Topic: topic.ID, Index: index}]; r != nil && now < r.expires {
				return r.logRange, true
			}
		}
		return logRange{}, false
	}
}

// BoundsFunc returns a partition's log start offset and tail, or false if its leader did not respond in time.
type BoundsFunc = func(topic string, index int32) (start int64, tail nodeapi.Tail, known bool)

// LogBounds queries the leaders of a group's partitions.
func LogBounds(ctx context.Context, request RequestFunc, image *metadata.Image, g group.Summary) BoundsFunc {
	ctx, cancel := context.WithTimeout(ctx, lagTimeout)
	defer cancel()
	ranges := (&rangeCache{request: request}).refresh(ctx, 0, image, []group.Summary{g})
	return func(topic string, index int32) (int64, nodeapi.Tail, bool) {
		r, known := ranges(topic, index)
		return r.start, r.tail, known
	}
}

// track replaces the cached partitions with those of the groups, and returns them by leader.
func (c *rangeCache) track(image *metadata.Image, groups []group.Summary) map[ident.NodeID][]*leaderRange {
	tracked, byLeader := map[ident.TopicPartition]*leaderRange{}, map[ident.NodeID][]*leaderRange{}
	for _, g := range groups {
		for _, p := range g.Positions {
			topic, exists := image.Topic(p.Topic)
			if !exists {
				continue
			}
			id := ident.TopicPartition{Topic: topic.ID, Index: p.Partition}
			state, exists := topic.Partition(p.Partition)
			if !exists || tracked[id] != nil {
				continue
			}
			r := c.ranges[id]
			if r == nil {
				r = &leaderRange{index: p.Partition}
			}
			if r.epoch != state.LeaderEpoch {
				r.searched = 0
			}
			r.topic, r.epoch = topic, state.LeaderEpoch
			tracked[id], byLeader[state.Leader] = r, append(byLeader[state.Leader], r)
		}
	}
	c.ranges = tracked
	return byLeader
}

// query updates the ranges that one leader reports. The others keep their values until they expire.
func (c *rangeCache) query(ctx context.Context, now ident.Instant, address string, partitions []*leaderRange) {
	// The oldest go first, in case the leader is too slow to report all in time.
	slices.SortStableFunc(partitions, func(a, b *leaderRange) int { return cmp.Compare(a.expires, b.expires) })
	for batch := range slices.Chunk(partitions, rangesPerRequest) {
		starts, err := c.listOffsets(ctx, address, batch, timestampEarliest)
		if err != nil {
			return
		}
		ends, err := c.listOffsets(ctx, address, batch, timestampLatest)
		if err != nil {
			return
		}
		for _, r := range batch {
			key := namedPartition{r.topic.Name, r.index}
			start, hasStart := starts[key]
			if end, hasEnd := ends[key]; hasStart && hasEnd {
				r.update(start.Offset, nodeapi.TailOf(end))
				r.expires = now.Add(rangeMaxAge)
			}
		}
	}
}

func (r *leaderRange) update(start int64, tail nodeapi.Tail) {
	if r.searched > 0 && tail.VisibleEnd <= r.searched { // Nothing visible was added.
		tail.VisibleEnd = min(tail.VisibleEnd, r.tail.VisibleEnd)
	}
	r.logRange, r.searched = logRange{start, tail}, tail.Stable
}

type namedPartition struct {
	topic string
	index int32
}

// listOffsets returns the results of the partitions that have no error. It asks as a consumer, for which the latest offset
// is the high watermark.
func (c *rangeCache) listOffsets(ctx context.Context, address string, partitions []*leaderRange, timestamp int64) (map[namedPartition]*kmsg.ListOffsetsResponseTopicPartition, error) {
	request := kmsg.NewPtrListOffsetsRequest()
	request.ReplicaID = -1
	positions := map[string]int{}
	for _, r := range partitions {
		i, listed := positions[r.topic.Name]
		if !listed {
			i = len(request.Topics)
			positions[r.topic.Name] = i
			request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: r.topic.Name})
		}
		p := kmsg.ListOffsetsRequestTopicPartition{Partition: r.index, CurrentLeaderEpoch: int32(r.epoch), Timestamp: timestamp}
		if timestamp == timestampLatest {
			nodeapi.RequestTail(&p, r.searched)
		}
		request.Topics[i].Partitions = append(request.Topics[i].Partitions, p)
	}
	response, err := c.request(ctx, address, request)
	if err != nil {
		return nil, err
	}
	offsets := make(map[namedPartition]*kmsg.ListOffsetsResponseTopicPartition, len(partitions))
	for _, t := range response.(*kmsg.ListOffsetsResponse).Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 && p.Offset >= 0 {
				offsets[namedPartition{t.Topic, p.Partition}] = &p
			}
		}
	}
	return offsets, nil
}
