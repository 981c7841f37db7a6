//go:build ignore

package replicaset

import (
	"context"
	"errors"
	"maps"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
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
		rs := &hwv1alpha1.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{Defaults: &hwv1alpha1.Defaults{MinInSyncReplicas: &two}}}
		admin := &configAdmin{err: c.err}
		f := facts{rs: rs, observed: observed{state: cluster.State{Image: delta.Image(1, 1), Reach: c.reach}}}
		again := settleDefaults(t.Context(), &f, &history{}, admin)
		if got := warnings(f); (len(got) == 1) != (c.err != nil) {
			t.Errorf("%s: warnings %v, want one only if the change failed", name, got)
		}
		if asked := maps.Equal(admin.set, map[string]string{"min.insync.replicas": "2"}); asked != c.asks || again != c.again {
			t.Errorf("%s: asked %v, again %v", name, admin.set, again)
		}
	}
}

func TestRevertingTheDefaultMinISRIsReportedButApplyingItIsNot(t *testing.T) {
	rs := &hwv1alpha1.ReplicaSet{Spec: hwv1alpha1.ReplicaSetSpec{Defaults: &hwv1alpha1.Defaults{MinInSyncReplicas: new(int32(2))}}}
	var past history
	for i, step := range []struct {
		committed string
		events    int
	}{{"1", 0}, {"1", 0}, {"2", 0}, {"3", 1}, {"2", 0}} {
		delta := metadata.NewDelta(metadata.Empty())
		if err := delta.Replay(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, Name: "min.insync.replicas", Value: &step.committed}); err != nil {
			t.Fatal(err)
		}
		f := facts{rs: rs, observed: observed{state: cluster.State{Image: delta.Image(1, 1), Reach: cluster.Following}}}
		settleDefaults(t.Context(), &f, &past, &configAdmin{})
		if len(f.ops.events) != step.events {
			t.Errorf("step %d: got the events %v, want %d", i, f.ops.events, step.events)
		}
	}
}
