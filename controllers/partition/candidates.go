package partition

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// candidates returns nil for a partition that has a leader.
func candidates(f facts, partition *metadata.Partition) []hwv1alpha1.CandidateStatus {
	if partition.Leader != ident.NoNode {
		return nil
	}
	return cluster.Candidates(f.state.Image, partition, func(broker *metadata.Broker) *nodeapi.Replica {
		return f.told.LeaderlessReplica(f.key(), partition.PartitionEpoch, broker)
	})
}
