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

var electionCases = map[string]struct {
	partitions int32
	declines   bool
	want       []int
}{
	"one step": {electionStep, false, []int{electionStep}},
	"3 steps":  {2*electionStep + 1, false, []int{electionStep, electionStep, 1}},
	"declined": {electionStep + 1, true, []int{electionStep, electionStep + 1}},
}

// newElector adds partitions to f that broker 0 leads in place of broker 1.
func newElector(f *facts, partitions int32, declines bool) *elector {
	e := &elector{f: f, declines: declines}
	f.book, f.maintenance = cluster.NewFactBook(), e
	for index := range partitions {
		replicas := []ident.NodeID{1, 0}
		f.commit(&metadata.PartitionRecord{TopicID: ident.UUID{5}, PartitionID: 1 + index, Replicas: replicas, ISR: replicas, Directories: make([]ident.UUID, 2)})
	}
	return e
}

func TestRebalanceElectsLeadersInSteps(t *testing.T) {
	for name, c := range electionCases {
		f := healthy()
		e, past := newElector(&f, c.partitions, c.declines), new(histories).of(f.rs)
		past.unelectedInRebalance = 1 // from elections that a pause interrupts
		f.rs.Spec.Rebalance, f.rs.Spec.Paused = &hwv1alpha1.RebalanceSpec{AfterScaleUp: true}, true
		(&operator{f: &f, past: past}).rebalance(t.Context())
		f.rs.Spec.Paused, f.rs.Spec.Reassignment = false, &hwv1alpha1.ReassignmentSpec{MaxConcurrent: new(int32(0))}
		for step := range c.want {
			f.ops = operations{}
			o := &operator{f: &f, view: newView(&f), past: past}
			o.finishDisruptions(t.Context())
			o.rebalance(t.Context())
			if more := step < len(c.want)-1; (len(f.ops.progress) > 0) != more || (f.ops.again == electionPause) != more {
				t.Errorf("%s, step %d: progress %v, next in %s", name, step, f.ops.progress, f.ops.again)
			}
		}
		if !slices.Equal(e.sizes, c.want) {
			t.Errorf("%s: elections of %v partitions, want %v", name, e.sizes, c.want)
		}
	}
}

func TestRejoinedBrokerIsElectedInSteps(t *testing.T) {
	for name, c := range electionCases {
		f := healthy()
		e, past := newElector(&f, c.partitions, c.declines), new(histories).of(f.rs)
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
