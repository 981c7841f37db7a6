package replicaset

import (
	"context"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// electionCounter records the size of each preferred leader election.
type electionCounter struct {
	noMaintenance
	sizes []int
}

func (e *electionCounter) ElectPreferred(_ context.Context, partitions []cluster.PartitionRef) error {
	e.sizes = append(e.sizes, len(partitions))
	return nil
}

func TestLargeElectionWaitsForOneReconciliation(t *testing.T) {
	for partitions, reconciliations := range map[int32]int{quickElections: 1, quickElections + 1: 2} {
		f, elections := healthy(), &electionCounter{}
		f.book, f.maintenance = cluster.NewFactBook(), elections
		for index := range partitions {
			replicas := []ident.NodeID{1, 0}
			f.commit(&metadata.PartitionRecord{TopicID: ident.UUID{5}, PartitionID: 1 + index, Replicas: replicas, ISR: replicas, Directories: make([]ident.UUID, 2)})
		}
		o := &operator{f: &f, view: newView(&f), past: new(histories).of(f.rs)}
		for i := 1; i <= 2*reconciliations; i++ { // The broker rejoins twice.
			if awaited := o.awaitedLeaderships(t.Context(), 1); (awaited == "") != (i%reconciliations == 0) {
				t.Errorf("%d partitions: reconciliation %d is waiting for %q", partitions, i, awaited)
			}
		}
		if want := []int{int(partitions), int(partitions)}; !slices.Equal(elections.sizes, want) {
			t.Errorf("elections of %v partitions, want %v", elections.sizes, want)
		}
	}
}
