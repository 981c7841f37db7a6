package scaledown

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestABrokerWithoutARouteDeletesItsDataBeforeItStops(t *testing.T) {
	snap := fixture.Healthy()
	snap.Book = cluster.NewFactBook()
	snap.Unrouted = map[int32]bool{2: true}
	o := operation{Input: Input{Snapshot: snap, View: disruption.NewView(snap, voters.Step{})}, memory: &Memory{}}
	const want = "waiting for it to delete its replica data"
	if activity, err := o.retire(t.Context(), 2); activity != want || err != nil {
		t.Errorf("got %q and %v, want %q", activity, err, want)
	}
}

func TestAnEvacuationWaitsForALowerThrottle(t *testing.T) {
	snap := fixture.Healthy()
	snap.RS.Spec.Reassignment = &hwv1alpha1.ReassignmentSpec{MaxBytesPerSecond: new(resource.MustParse("1Ki"))}
	snap.Reports = map[int32]nodeapi.Report{2: {Throttle: new(int64(0))}} // The departing broker receives nothing.
	o := operation{Input: Input{Snapshot: snap, View: disruption.NewView(snap, voters.Step{}), Plan: Plan{Removable: []int32{2}}}}
	for _, rate := range []int64{0, 1025} {
		snap.Reports[1] = nodeapi.Report{Throttle: &rate}
		if activity := o.evacuate(t.Context(), 2); !strings.HasPrefix(activity, "waiting for broker 1 to read") {
			t.Errorf("with a throttle of %d, got %q", rate, activity)
		}
	}
	for _, rate := range []*int64{new(int64(1024)), new(int64(1)), nil} {
		snap.Reports[1] = nodeapi.Report{Throttle: rate}
		if awaited := o.pool().AwaitedThrottle(); awaited != "" {
			t.Errorf("got %q", awaited)
		}
	}
}

func TestALostQuorumDoesNotReportABlockedBrokerAsBeingRemoved(t *testing.T) {
	snap := fixture.Healthy()
	snap.State.Reach, snap.Quorum, snap.Surplus = cluster.NoLeader, nil, []int32{0, 2}
	api := &kube.API{Notes: &findings.Log{}}
	_, err := Advance(t.Context(), api, &Memory{}, nil, Input{Snapshot: snap, Plan: Plan{Removable: []int32{0}, obstacles: []string{"broker 2 stays"}}})
	const want = "removing broker 0: waiting for a quorum leader"
	if progress := api.Notes.Progress; err != nil || len(progress) != 2 || progress[1].Message != want {
		t.Errorf("got %+v and %v, want %q", progress, err, want)
	}
}
