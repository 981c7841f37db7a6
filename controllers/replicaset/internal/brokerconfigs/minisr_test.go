package brokerconfigs_test

import (
	"context"
	"errors"
	"maps"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/brokerconfigs"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/status"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// configAdmin takes configs of all brokers; other calls are not expected.
type configAdmin struct {
	cluster.Admin
	set map[string]string
	err error
}

func (a *configAdmin) AlterClusterConfig(_ context.Context, set map[string]string) error {
	a.set = set
	return a.err
}

func TestMinISRDefaultIsBroughtToWhatTheSpecSays(t *testing.T) {
	two, three := int32(2), "3"
	for name, c := range map[string]struct {
		committed *string
		reach     cluster.Reach
		err       error
		asks      bool
		again     bool
	}{
		"another one":      {&three, cluster.Following, nil, true, false},
		"refused":          {&three, cluster.Following, errors.New("no"), true, true},
		"no leader":        {&three, cluster.NoLeader, nil, false, false},
		"not in metadata":  {nil, cluster.Following, nil, false, false},
		"as it is to be":   {new(string), cluster.Following, nil, false, false},
		"nothing read yet": {&three, cluster.Starting, nil, false, false},
	} {
		if name == "as it is to be" {
			*c.committed = "2"
		}
		delta := metadata.NewDelta(metadata.Empty())
		if c.committed != nil {
			if err := delta.Replay(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, Name: "min.insync.replicas", Value: c.committed}); err != nil {
				t.Fatal(err)
			}
		}
		rs := &resolved.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{Defaults: &hwv1alpha1.Defaults{MinInSyncReplicas: &two}}}
		admin := &configAdmin{err: c.err}
		var notes findings.Log
		snap := observed.Snapshot{RS: rs, Cluster: observed.Cluster{Admin: admin, State: cluster.State{Image: delta.Image(1, 1), Reach: c.reach}}}
		again := brokerconfigs.SettleMinISR(t.Context(), &notes, &brokerconfigs.MinISRMemory{}, snap)
		if got := status.Warnings(status.Input{Snapshot: snap, Notes: notes}); (len(got) == 1) != (c.err != nil) {
			t.Errorf("%s: warnings %v, want one only if the change failed", name, got)
		}
		if asked := maps.Equal(admin.set, map[string]string{"min.insync.replicas": "2"}); asked != c.asks || again != c.again {
			t.Errorf("%s: asked %v, again %v", name, admin.set, again)
		}
	}
}

func TestRevertingTheDefaultMinISRIsReportedButApplyingItIsNot(t *testing.T) {
	rs := &resolved.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{Defaults: &hwv1alpha1.Defaults{MinInSyncReplicas: new(int32(2))}}}
	var past brokerconfigs.MinISRMemory
	for i, step := range []struct {
		committed string
		events    int
	}{{"1", 0}, {"1", 0}, {"2", 0}, {"3", 1}, {"2", 0}} {
		delta := metadata.NewDelta(metadata.Empty())
		if err := delta.Replay(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, Name: "min.insync.replicas", Value: &step.committed}); err != nil {
			t.Fatal(err)
		}
		var notes findings.Log
		snap := observed.Snapshot{RS: rs, Cluster: observed.Cluster{Admin: &configAdmin{}, State: cluster.State{Image: delta.Image(1, 1), Reach: cluster.Following}}}
		brokerconfigs.SettleMinISR(t.Context(), &notes, &past, snap)
		if len(notes.Events) != step.events {
			t.Errorf("step %d: got the events %v, want %d", i, notes.Events, step.events)
		}
	}
}
