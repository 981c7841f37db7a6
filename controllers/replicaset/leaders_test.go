package replicaset

import (
	"context"
	"slices"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// elector records the size of each preferred leader election, and commits it unless it declines.
type elector struct {
	noMaintenance
	f        *facts
	declines bool
	sizes    []int
}

func (e *elector) ElectPreferred(_ context.Context, partitions []cluster.PartitionRef) error {
	if e.sizes = append(e.sizes, len(partitions)); e.declines {
		return nil
	}
	for _, p := range partitions {
		e.f.commit(&metadata.PartitionChangeRecord{TopicID: ident.UUID{5}, PartitionID: p.Index, Leader: 1, LeaderRecoveryState: metadata.NoLeaderRecoveryChanged})
	}
	return nil
}

func TestRejoinedBrokerIsElectedInSteps(t *testing.T) {
	for name, c := range map[string]struct {
		partitions int32
		declines   bool
		want       []int
	}{
		"one step": {electionStep, false, []int{electionStep}},
		"3 steps":  {2*electionStep + 1, false, []int{electionStep, electionStep, 1}},
		"declined": {electionStep + 1, true, []int{electionStep, electionStep + 1}},
	} {
		f := healthy()
		e := &elector{f: &f, declines: c.declines}
		f.book, f.maintenance = cluster.NewFactBook(), e
		for index := range c.partitions {
			replicas := []ident.NodeID{1, 0}
			f.commit(&metadata.PartitionRecord{TopicID: ident.UUID{5}, PartitionID: 1 + index, Replicas: replicas, ISR: replicas, Directories: make([]ident.UUID, 2)})
		}
		past := new(histories).of(f.rs)
		past.unelected[1] = 1 // from an election that a failure of the broker has interrupted
		(&operator{f: &f, past: past}).finishDisruptions(t.Context())
		for step := range c.want {
			f.ops = operations{disruptions: []hwv1alpha1.Disruption{{NodeID: 1, PodUID: "deleted"}}}
			o := &operator{f: &f, view: newView(&f), past: past}
			o.finishDisruptions(t.Context())
			more := step < len(c.want)-1
			if awaited := o.awaited(1); (len(f.ops.disruptions) > 0) != more || (f.ops.again > 0) != more || (awaited != "") != more {
				t.Errorf("%s, step %d: disruptions %v, next in %s, waiting for %q", name, step, f.ops.disruptions, f.ops.again, awaited)
			}
		}
		if !slices.Equal(e.sizes, c.want) || len(past.unelected) > 0 {
			t.Errorf("%s: elections of %v partitions, want %v; remembered %v", name, e.sizes, c.want, past.unelected)
		}
	}
}
