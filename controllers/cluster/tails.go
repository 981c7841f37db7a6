package cluster

import (
	"context"
	"maps"
	"slices"

	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func (l *live) TailBytes(ctx context.Context) map[PartitionRef]int64 {
	image := l.State().Image
	if image == nil {
		return nil
	}
	views := getFromBrokers[nodeapi.Broker](ctx, l, TieredLeaders(image), allReplicasRoute)
	return TailsOf(image, slices.Collect(maps.Values(views)))
}

// TieredLeaders returns the brokers that lead a partition of a tiered topic.
func TieredLeaders(image *metadata.Image) (leaders []int32) {
	seen := map[ident.NodeID]bool{ident.NoNode: true}
	for topic := range image.Topics() {
		if !apiview.Tiered(image, topic.Name) {
			continue
		}
		for _, p := range topic.Partitions() {
			if !seen[p.Leader] {
				seen[p.Leader], leaders = true, append(leaders, int32(p.Leader))
			}
		}
	}
	return leaders
}

// TailsOf returns the tails that the current leaders report. A follower may not know how much has been uploaded.
func TailsOf(image *metadata.Image, views []nodeapi.Broker) map[PartitionRef]int64 {
	tails := map[PartitionRef]int64{}
	for _, view := range views {
		for i := range view.Replicas {
			r := &view.Replicas[i]
			p, exists := image.Partition(ident.TopicPartition{Topic: r.TopicID, Index: r.Index})
			if exists && r.Tier != nil && r.Role == nodeapi.RoleLeader && r.LeaderEpoch == p.LeaderEpoch {
				tails[PartitionRef{r.Topic, r.Index}] = max(r.Tier.TailBytes, 0)
			}
		}
	}
	return tails
}
