package partition

import (
	"fmt"
	"slices"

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

// electionRemedy completes the Ready message of a leaderless partition that has a replica to elect.
func electionRemedy(f facts, partition *metadata.Partition) string {
	live := slices.ContainsFunc(partition.Replicas, func(id ident.NodeID) bool {
		broker, registered := f.state.Image.Broker(id)
		return registered && broker.Active()
	})
	if !live {
		return ""
	}
	if f.p.Name == "" { // A stand-in.
		return fmt.Sprintf(". To compare the replicas that an unclean election can choose, run: kubectl highwater "+
			"partition %s/%d -n %s -r %s",
			f.family.topic, f.p.Spec.Index, f.p.ReplicaSetKey().Namespace, f.p.Spec.ReplicaSetRef.Name)
	}
	return fmt.Sprintf(". To elect one of status.candidates now and lose the records that it lacks, run: kubectl highwater elect %s -n %s", f.p.Name, f.p.Namespace)
}
