package forecast

import (
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
)

// hotFixture has 9 partitions with 1 replica. The 3 on broker 0 receive 10 MB/s each.
func hotFixture(t *testing.T) *fixture {
	f := newFixture(t, newReplicaSet(3), partitions("orders", 9, 1)...)
	hot := nodeapi.Traffic{Complete: true}
	topic, _ := f.observed().Image.Topic("orders")
	for index, p := range topic.Partitions() {
		if p.Leader == 0 {
			rates := nodeapi.PartitionTraffic{TopicID: topic.ID, Index: index}
			rates.Bytes[nodeapi.FlowWrite] = [...]float32{1e7, 1e7, 1e7, 1e7, 1e7}
			hot.Partitions = append(hot.Partitions, rates)
		}
	}
	f.traffic = rebalance.TrafficReports{0: hot, 1: {Complete: true}, 2: {Complete: true}}
	return f
}

func TestARebalanceShowsTheLoadsIfAllBrokersReportThem(t *testing.T) {
	f := hotFixture(t)
	requested := f.spec(func(s *spec) { s.Rebalance = &hwv1alpha1.RebalanceSpec{RequestedAt: new(metav1.Unix(1, 0))} })
	f.equal([]Load{{0, 3e7, 1e7}, {1, 0, 1e7}, {2, 0, 1e7}}, f.plan(requested).Loads)
	delete(f.traffic, 2)
	plan := f.plan(requested)
	f.equal(0, len(plan.Moves)+len(plan.Loads))
	f.equal(1, len(plan.Assumptions))
}

// Each apply runs a new operator, which has only the status.
func TestAutomaticRebalancesObserveWindowsAndTheBudget(t *testing.T) {
	f := hotFixture(t)
	expect := func(rs *hwv1alpha1.ReplicaSet, reason string, moves int) {
		t.Helper()
		f.apply(rs)
		balanced := meta.FindStatusCondition(f.last.replicaSet().Status.Conditions, hwv1alpha1.ReplicaSetBalanced)
		if balanced.Reason != reason || len(f.last.rec.moves) != moves {
			t.Fatalf("%d moves and %+v, want %d and %s", len(f.last.rec.moves), balanced, moves, reason)
		}
	}
	unchanged := func(*spec) {}
	expect(f.spec(unchanged), hwv1alpha1.ReasonBrokerOverloaded, 0)
	expect(f.spec(func(s *spec) {
		day := hwv1alpha1.Weekday(time.Now().AddDate(0, 0, 3).Weekday().String())
		s.UpdateStrategy = &hwv1alpha1.UpdateStrategy{Maintenance: &hwv1alpha1.MaintenanceSpec{
			Windows: []hwv1alpha1.MaintenanceWindow{{Days: []hwv1alpha1.Weekday{day}, Start: "01:00", End: "02:00"}},
		}}
		s.Reassignment = &hwv1alpha1.ReassignmentSpec{MaxConcurrent: new(int32(1))}
		s.Rebalance = &hwv1alpha1.RebalanceSpec{Automatic: &hwv1alpha1.AutomaticRebalance{
			MaxBytesPerDay: resource.MustParse(fmt.Sprint(3 * partitionBytes)), InMaintenanceWindows: true,
		}}
	}), hwv1alpha1.ReasonBrokerOverloaded, 0)
	expect(f.spec(func(s *spec) { s.UpdateStrategy, s.Paused = nil, true }), hwv1alpha1.ReasonBrokerOverloaded, 0)
	expect(f.spec(func(s *spec) { s.Paused = false }), hwv1alpha1.ReasonRebalanceBudgetSpent, 2)
	expect(f.spec(unchanged), hwv1alpha1.ReasonRebalanceBudgetSpent, 0)

	nextDay := f.spec(unchanged)
	nextDay.Status.Rebalance.Budget.Day = "2000-01-01"
	f.traffic[2] = nodeapi.Traffic{}
	expect(nextDay, hwv1alpha1.ReasonTrafficUnknown, 0)
	f.traffic[2] = nodeapi.Traffic{Complete: true}
	expect(f.spec(unchanged), hwv1alpha1.ReasonBalanced, 2)
}

func TestBalancedDoesNotWaitForWhatNoRebalanceChanges(t *testing.T) {
	for reason, change := range map[string]func(rebalance.TrafficReports){
		hwv1alpha1.ReasonBalanced:    func(r rebalance.TrafficReports) { delete(r, 2) },
		hwv1alpha1.ReasonNoMoveHelps: func(r rebalance.TrafficReports) { clear(r[0].Partitions[1:]) },
	} {
		f := hotFixture(t)
		f.apply(f.spec(func(*spec) {}))
		change(f.traffic)
		f.apply(f.spec(func(*spec) {}))
		balanced := meta.FindStatusCondition(f.last.replicaSet().Status.Conditions, hwv1alpha1.ReplicaSetBalanced)
		f.equal("True "+reason, string(balanced.Status)+" "+balanced.Reason)
	}
}

func TestARebalanceFinishesAPartlyRelievedVolume(t *testing.T) {
	f := hotFixture(t)
	rs := f.spec(func(s *spec) {
		s.Rebalance = &hwv1alpha1.RebalanceSpec{Automatic: &hwv1alpha1.AutomaticRebalance{MaxBytesPerDay: resource.MustParse("1Gi")}}
	})
	rs.Status.Rebalance = &hwv1alpha1.RebalanceStatus{Overload: &hwv1alpha1.OverloadStatus{Volume: true, Reason: hwv1alpha1.ReasonRebalanceBudgetSpent}}
	in := f.input([]client.Object{rs})
	for _, p := range f.traffic[0].Partitions {
		in.Observed.Sizes[cluster.PartitionRef{Topic: "orders", Index: p.Index}] = 230 << 20 // 67% in total
	}
	f.traffic[0] = nodeapi.Traffic{Complete: true}
	plan, err := Change(t.Context(), in)
	if err != nil || len(plan.Moves) == 0 {
		t.Errorf("got %+v, %v; want moves", plan, err)
	}
}
