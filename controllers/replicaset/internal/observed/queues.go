package observed

import (
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

// Queues returns the state of share groups, according to the metadata or else the stored status.
//
// A cluster is new if this ReplicaSet has created it, and no operator has seen its quorum yet. From then on, only the
// stored Pending distinguishes it from a cluster that an earlier release created.
func (snap Snapshot) Queues() (q hwv1alpha1.QueuesStatus) {
	rs := snap.RS
	if rs.Status.Queues != nil {
		q = *rs.Status.Queues
	}
	if snap.KnowsFeatures() {
		q.Enabled = share.Enabled(snap.State.Image)
	}
	q.Pending = (q.Pending || rs.Status.Quorum == nil) && !q.Enabled && rs.Spec.Queues == nil &&
		snap.ClusterID == specs.ClusterID(rs.UID) && !hasBrokerWithoutQueues(snap.State.Image)
	return q
}

func hasBrokerWithoutQueues(image *metadata.Image) bool {
	if image == nil {
		return false
	}
	isShare := func(f metadata.SupportedFeature) bool { return f.Name == share.Feature }
	for broker := range image.Brokers() {
		if !slices.ContainsFunc(broker.Features, isShare) {
			return true
		}
	}
	return false
}
