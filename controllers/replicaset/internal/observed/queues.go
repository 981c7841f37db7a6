package observed

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/share"
)

// Queues returns the state of share groups, according to the metadata or else the stored status.
//
// Once a cluster is no longer IsNew, only the stored Pending distinguishes it from one that an earlier release created.
func (snap Snapshot) Queues() (q hwv1alpha1.QueuesStatus) {
	rs := snap.RS
	if rs.Status.Queues != nil {
		q = *rs.Status.Queues
	}
	if snap.KnowsFeatures() {
		q.Enabled = share.Enabled(snap.State.Image)
	}
	q.Pending = (q.Pending || snap.IsNew()) && !q.Enabled && rs.Spec.Queues == nil
	return q
}
