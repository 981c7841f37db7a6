package partition

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication/autoflush"
)

func TestFlushIsAlwaysOnlyIfEveryReplicaRunsIt(t *testing.T) {
	const pageCache, always = hwv1alpha1.FlushPageCache, hwv1alpha1.FlushAlways
	for name, c := range map[string]struct {
		spec, second, previous, want hwv1alpha1.FlushPolicy
		configs                      map[string]string
	}{
		"all restarted":            {spec: always, second: always, want: always},
		"one not restarted":        {spec: always, second: pageCache, want: pageCache},
		"spec lowered":             {spec: pageCache, second: always, want: always},
		"no report, spec raised":   {spec: always, previous: pageCache, want: pageCache},
		"no report, spec lowered":  {spec: pageCache, previous: always, want: pageCache},
		"no report, new Partition": {spec: always},
		"no report, topic config":  {spec: always, configs: map[string]string{"flush.messages": "1"}, want: always},
	} {
		f := facts{
			p:      &hwv1alpha1.Partition{Status: hwv1alpha1.PartitionStatus{Flush: c.previous}},
			family: family{topic: "t"}, state: cluster.State{Image: image(1, c.configs)}, defaultFlush: c.spec,
			nodes: []hwv1alpha1.NodeStatus{{ID: 0, Flush: always}, {ID: 1, Flush: c.second}, {ID: 2, Flush: pageCache}},
		}
		if got := runningFlush(f, &metadata.Partition{Replicas: []ident.NodeID{0, 1}}); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestFlushIsAlwaysWhereAutoMakesEveryReplicaFlush(t *testing.T) {
	const auto, pageCache, always = hwv1alpha1.FlushAuto, hwv1alpha1.FlushPageCache, hwv1alpha1.FlushAlways
	on := func(host string) ident.UUID { return autoflush.Incarnation(ident.UUID{}, host) }
	for name, c := range map[string]struct {
		spec         hwv1alpha1.FlushPolicy
		incarnations []ident.UUID
		configs      map[string]string
		want         hwv1alpha1.FlushPolicy
	}{
		"a single replica":   {auto, []ident.UUID{on("a")}, nil, always},
		"a shared host":      {auto, []ident.UUID{on("a"), on("a")}, nil, always},
		"separate hosts":     {auto, []ident.UUID{on("a"), on("b")}, nil, pageCache},
		"an earlier release": {auto, []ident.UUID{{1}}, nil, pageCache},
		"the spec opts out":  {pageCache, []ident.UUID{on("a")}, nil, pageCache},
		"a flush interval":   {auto, []ident.UUID{on("a")}, map[string]string{"flush.messages": "1000"}, always},
	} {
		f := facts{p: &hwv1alpha1.Partition{}, family: family{topic: "t"}, defaultFlush: c.spec, defaultMinISR: 2}
		f.state.Image = image(1, c.configs)
		var p metadata.Partition
		for id, incarnation := range c.incarnations {
			p.Replicas = append(p.Replicas, ident.NodeID(id))
			f.state.Image = imagetest.With(f.state.Image, &metadata.RegisterBrokerRecord{BrokerID: ident.NodeID(id), BrokerEpoch: 1000, IncarnationID: incarnation})
		}
		if got := runningFlush(f, &p); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
