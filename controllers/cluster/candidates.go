package cluster

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Candidates describes the replicas of a leaderless partition: those on active brokers as an unclean election ranks
// them, and then the others. view returns nil for a broker that has not reported the replica.
func Candidates(image *metadata.Image, p *metadata.Partition, view func(*metadata.Broker) *nodeapi.Replica) []hwv1alpha1.CandidateStatus {
	var live []logposition.Candidate
	var candidates, offline []hwv1alpha1.CandidateStatus
	for _, id := range p.Replicas {
		broker, registered := image.Broker(id)
		if !registered || !broker.Active() {
			offline = append(offline, hwv1alpha1.CandidateStatus{ID: int32(id), State: hwv1alpha1.CandidateOffline})
			continue
		}
		c := logposition.Candidate{ID: id}
		// A replica that has not applied the leader epoch may still be fetching.
		if r := view(broker); r != nil && r.LeaderEpoch == p.LeaderEpoch && r.Role != nodeapi.RoleFailed {
			c.Known, c.Position = true, r.Position()
		}
		live = append(live, c)
	}
	logposition.Rank(live)
	for _, c := range live {
		if !c.Known {
			candidates = append(candidates, hwv1alpha1.CandidateStatus{ID: int32(c.ID), State: hwv1alpha1.CandidateUnreported})
			continue
		}
		var lost int64
		for _, other := range live {
			lost = max(lost, int64(other.End-other.CommonEnd(c.Position)))
		}
		candidates = append(candidates, hwv1alpha1.CandidateStatus{
			ID: int32(c.ID), State: hwv1alpha1.CandidateReported,
			LastEpoch: new(int32(c.LastEpoch())), LogEndOffset: new(int64(c.End)), CorruptOffsets: c.Corrupt, MinLostOffsets: &lost,
		})
	}
	return append(candidates, offline...)
}
