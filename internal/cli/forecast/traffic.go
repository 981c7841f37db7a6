package forecast

import (
	"context"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
)

// Load is what a broker receives and sends before and after the moves, in bytes per second.
type Load struct {
	Broker int32 `json:"broker"`
	Before int64 `json:"before"`
	After  int64 `json:"after"`
}

// TrafficReports returns the observed traffic. A broker that the plan starts has measured nothing yet.
func (k *kafka) TrafficReports(context.Context, []int32) rebalance.TrafficReports {
	reports := rebalance.TrafficReports{}
	maps.Copy(reports, k.traffic)
	for id := range k.started {
		reports[id] = nodeapi.Traffic{}
	}
	return reports
}

// reportLoads adds the loads to a plan that moves partitions or changes spec.rebalance.
func (s *simulation) reportLoads(plan *Plan, observed Observed) {
	spec := s.inForce().Spec.Rebalance
	if observed.Traffic == nil || len(plan.Moves) == 0 && equality.Semantic.DeepEqual(spec, s.current.Spec.Rebalance) {
		return
	}
	table, err := rebalance.CombineTraffic(observed.Image, observed.Traffic)
	if err != nil {
		s.rec.assume("traffic does not affect the moves: %v", err)
		return
	}
	if spec != nil && spec.Automatic != nil {
		s.rec.assume("automatic moves that wait for a maintenance window or for another day's budget follow later")
	}
	before, after := table.Loads(observed.Image), table.Loads(s.kafka.controller.Image())
	brokers := maps.Clone(before)
	maps.Copy(brokers, after)
	for _, id := range slices.Sorted(maps.Keys(brokers)) {
		plan.Loads = append(plan.Loads, Load{int32(id), before[id], after[id]})
	}
}
