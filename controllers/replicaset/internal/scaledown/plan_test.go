package scaledown

import (
	"slices"
	"testing"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestOffsetsTopicDoesNotBlockAScaleDown(t *testing.T) {
	snap := fixture.WithOffsets(metadata.PartitionRecord{Replicas: []ident.NodeID{0, 1, 2}})
	snap.RS.Spec.Replicas, snap.Surplus = 2, []int32{2}
	if plan := PlanOf(*snap); !slices.Equal(plan.Removable, []int32{2}) || len(plan.obstacles) > 0 {
		t.Errorf("got %+v, want broker 2 to be removable", plan)
	}
}
