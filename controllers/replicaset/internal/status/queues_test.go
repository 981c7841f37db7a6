package status

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

func TestOnlyANewClusterWaitsForQueues(t *testing.T) {
	type queues = hwv1alpha1.QueuesStatus
	started := func(stored *queues) func(*observed.Snapshot) {
		return func(s *observed.Snapshot) {
			s.RS.Status.Quorum, s.RS.Status.Queues = &hwv1alpha1.QuorumStatus{}, stored
		}
	}
	for name, c := range map[string]struct {
		change func(*observed.Snapshot)
		want   queues
	}{
		"new":                    {func(*observed.Snapshot) {}, queues{Pending: true}},
		"new, without metadata":  {func(s *observed.Snapshot) { s.Cluster = observed.Cluster{} }, queues{Pending: true}},
		"new, with a quorum":     {started(&queues{Pending: true}), queues{Pending: true}},
		"of an earlier operator": {started(nil), queues{}},
		"lowered by a client":    {started(&queues{Enabled: true}), queues{}},
		"adopted":                {func(s *observed.Snapshot) { s.ClusterID = ident.UUID{9} }, queues{}},
		"opted out":              {func(s *observed.Snapshot) { s.RS.Spec.Queues = &hwv1alpha1.QueuesSpec{} }, queues{}},
		"enabled": {func(s *observed.Snapshot) {
			fixture.Commit(s, &metadata.FeatureLevelRecord{Name: share.Feature, FeatureLevel: share.Level})
		}, queues{Enabled: true}},
		"enabled, without metadata": {func(s *observed.Snapshot) {
			started(&queues{Enabled: true})(s)
			s.Cluster = observed.Cluster{}
		}, queues{Enabled: true}},
	} {
		snap := fixture.Healthy()
		snap.ClusterID, snap.State.Image = specs.ClusterID(snap.RS.UID), metadata.Empty()
		fixture.Commit(&snap, &metadata.FeatureLevelRecord{
			Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned),
		})
		c.change(&snap)
		if got := *Compute(Input{Snapshot: snap}).Queues; got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
