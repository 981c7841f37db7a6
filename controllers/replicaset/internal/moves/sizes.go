package moves

import (
	"context"
	"time"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const (
	// sizesMaxAge is how long partition sizes are reused. Measuring them takes a request to every broker.
	sizesMaxAge = 30 * time.Second
	// maxRegrowth limits how long a tiered partition counts with an earlier size, if its local retention is longer.
	maxRegrowth = 7 * 24 * time.Hour
)

// Size describes one replica of a partition. Its fields differ only if the partition is tiered.
type Size struct {
	// Bytes is the space that a replica takes, or will take once it has grown to the local retention.
	Bytes int64
	// CopiedBytes is what a new replica copies. A broker that is short of space drops the rest.
	CopiedBytes int64
}

// Sizes caches partition sizes between reconciliations. The zero value is ready for use.
type Sizes struct {
	sizes  map[cluster.PartitionRef]Size
	readAt time.Time
	grown  map[cluster.PartitionRef]grownSize
}

// grownSize is the last size of a tiered partition that was not a sudden decrease.
type grownSize struct {
	topicID ident.UUID
	bytes   int64
	at      time.Time
}

// Expired returns Sizes that measure again, but still know how large the tiered partitions were.
func (s *Sizes) Expired() Sizes { return Sizes{grown: s.grown} }

// Get returns recent partition sizes. They are nil in a plan that could not read them. snap must have an image.
func (s *Sizes) Get(ctx context.Context, snap observed.Snapshot) (map[cluster.PartitionRef]Size, error) {
	if snap.Now.Sub(s.readAt) <= sizesMaxAge {
		return s.sizes, nil
	}
	local, err := snap.Maintenance.PartitionBytes(ctx)
	if err != nil {
		return nil, err
	}
	s.sizes, s.readAt = nil, snap.Now
	if local == nil {
		return nil, nil
	}
	s.sizes, s.grown = estimate(snap.State.Image, local, snap.Maintenance.TailBytes(ctx), s.grown, snap.Now)
	return s.sizes, nil
}

// estimate combines the largest local replicas with the tails. A tiered partition without a known tail copies everything.
//
// A tiered partition whose replicas have all moved shrinks to its tail, and then grows for its local retention. It keeps its
// earlier size for that long. Its new brokers would otherwise look empty, receive more, and have to return it later.
func estimate(
	image *metadata.Image, local, tails map[cluster.PartitionRef]int64, before map[cluster.PartitionRef]grownSize, now time.Time,
) (map[cluster.PartitionRef]Size, map[cluster.PartitionRef]grownSize) {
	sizes, grown := make(map[cluster.PartitionRef]Size, len(local)), map[cluster.PartitionRef]grownSize{}
	for ref, bytes := range local {
		sizes[ref] = Size{bytes, bytes}
	}
	for topic := range image.Topics() {
		config, _ := topicconfig.Defaults{}.Values(topicconfig.In(image, topic.Name)) // An invalid value counts as unset.
		if !config.RemoteStorage {
			continue
		}
		regrowth := maxRegrowth
		if ms := config.LocalRetentionMs; ms >= 0 && ms < regrowth.Milliseconds() {
			regrowth = time.Duration(ms) * time.Millisecond
		}
		for index := range topic.Partitions() {
			ref := cluster.PartitionRef{Topic: topic.Name, Index: index}
			size, last := sizes[ref], before[ref]
			if tail, known := tails[ref]; known {
				size.CopiedBytes = min(tail, size.Bytes)
			}
			if limit := config.LocalRetentionBytes; limit >= 0 {
				last.bytes = min(last.bytes, limit)
			}
			if last.topicID != topic.ID || size.Bytes >= last.bytes/10*9 || now.Sub(last.at) > regrowth {
				last = grownSize{topic.ID, size.Bytes, now}
			}
			size.Bytes = last.bytes
			sizes[ref], grown[ref] = size, last
		}
	}
	return sizes, grown
}
