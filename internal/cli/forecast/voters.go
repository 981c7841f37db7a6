package forecast

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
)

// reportVoterRacks reports a voter change that ends with a majority in one rack. That is a loss if the quorum survives
// the failure of each rack now, and otherwise a warning.
func (s *simulation) reportVoterRacks(plan *Plan, in Input) {
	was, is := voterIDs(in.Observed.Quorum), voterIDs(s.kafka.quorum)
	if in.Observed.Image == nil || slices.Equal(was, is) {
		return
	}
	pods := map[int32]*corev1.Pod{} // A restarted pod stays in the zone of its volume.
	for _, object := range in.Existing {
		if pod, isPod := object.(*corev1.Pod); isPod {
			pods[nodeID(pod)] = pod
		}
	}
	rs := s.inForce()
	racks := cluster.RacksOf(rs, in.Observed.Image, pods)
	maps.Copy(racks, cluster.RacksOf(rs, s.kafka.controller.Image(), pods))
	notice := Notice{Object: idOf(rs.Object(), rs.Name), Reason: DurabilityLowered, Message: racks.Majority(is)}
	switch {
	case notice.Message == "":
	case len(was) > 1 && racks.Majority(was) == "":
		plan.Losses = append(plan.Losses, notice)
	default:
		notice.Reason = hwv1alpha1.EventOutageExpected
		plan.Warnings = append(plan.Warnings, notice)
	}
}

func voterIDs(quorum cluster.QuorumState) (ids []int32) {
	for _, v := range quorum.Voters {
		ids = append(ids, int32(v.ID))
	}
	slices.Sort(ids)
	return ids
}
