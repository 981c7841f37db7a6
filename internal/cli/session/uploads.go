package session

import (
	"context"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Uploads has the leaders' views of the partitions that are tiered, backed up or being restored.
type Uploads = map[cluster.PartitionRef]nodeapi.TieredPartition

// Uploads queries brokers for their uploads. The result lacks the partitions whose leaders did not respond.
func (c *Cluster) Uploads(ctx context.Context, image *metadata.Image, brokers []int32) Uploads {
	if len(brokers) == 0 {
		return nil
	}
	return uploadsOf(image, EachNode(ctx, brokers, Getter[nodeapi.TieringReport](ctx, c, nodeapi.TieringPath, nil)))
}

// uploadsOf ignores a deposed leader, which may describe another log.
func uploadsOf(image *metadata.Image, reports map[int32]NodeResult[nodeapi.TieringReport]) Uploads {
	uploads := Uploads{}
	for broker, report := range reports {
		for _, entry := range report.Value.Partitions {
			topic, exists := image.TopicByID(entry.TopicID)
			if !exists {
				continue
			}
			if p, exists := topic.Partition(entry.Index); exists && int32(p.Leader) == broker && p.LeaderEpoch == entry.LeaderEpoch {
				uploads[cluster.PartitionRef{Topic: topic.Name, Index: entry.Index}] = entry
			}
		}
	}
	return uploads
}
