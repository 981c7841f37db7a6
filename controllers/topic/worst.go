package topic

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
)

// problem is the abnormal value of a partition's condition.
type problem struct {
	conditionType string
	status        metav1.ConditionStatus
	// reason, if set, is the only one that counts.
	reason string
}

// problems is ordered by severity, the highest first. It has at most hwv1alpha1.MaxWorstPartitions entries.
var problems = []problem{
	{hwv1alpha1.PartitionReady, metav1.ConditionFalse, hwv1alpha1.ReasonNoLeader},
	{hwv1alpha1.PartitionMinISRSatisfied, metav1.ConditionFalse, ""},
	{hwv1alpha1.PartitionIntact, metav1.ConditionFalse, ""},
	{hwv1alpha1.PartitionTransactionOverdue, metav1.ConditionTrue, ""},
	{hwv1alpha1.PartitionUploadsCurrent, metav1.ConditionFalse, ""},
	{hwv1alpha1.PartitionCompacted, metav1.ConditionFalse, ""},
	{hwv1alpha1.PartitionReassigning, metav1.ConditionTrue, hwv1alpha1.ReasonBlocked},
	{hwv1alpha1.PartitionInSync, metav1.ConditionFalse, ""},
}

// matches takes a condition of the problem's type, or nil.
func (p problem) matches(c *metav1.Condition) bool {
	return c != nil && c.Status == p.status && (p.reason == "" || c.Reason == p.reason)
}

func (p problem) affects(s *state) bool {
	return s.committed != nil && p.matches(meta.FindStatusCondition(s.conditions, p.conditionType))
}

// worstPartitions has the worst partition for each problem, because previous restores brokers' reports from it. The
// next worst ones fill it up.
func worstPartitions(states []state) (worst []hwv1alpha1.UnhealthyPartition) {
	var unhealthy []int
	severity := make([]int, len(states))
	for index := range states {
		for _, p := range problems {
			if severity[index] *= 2; p.affects(&states[index]) {
				severity[index]++
			}
		}
		if severity[index] > 0 {
			unhealthy = append(unhealthy, index)
		}
	}
	slices.SortFunc(unhealthy, func(a, b int) int {
		return cmp.Or(severity[b]-severity[a], len(states[a].isr)-len(states[b].isr), a-b)
	})
	required := map[int]bool{}
	for _, p := range problems {
		if i := slices.IndexFunc(unhealthy, func(index int) bool { return p.affects(&states[index]) }); i >= 0 {
			required[unhealthy[i]] = true
		}
	}
	room := hwv1alpha1.MaxWorstPartitions - len(required)
	for _, index := range unhealthy {
		if !required[index] {
			if room--; room < 0 {
				continue
			}
		}
		worst = append(worst, describeUnhealthy(int32(index), &states[index]))
	}
	return worst
}

func describeUnhealthy(index int32, s *state) hwv1alpha1.UnhealthyPartition {
	u := hwv1alpha1.UnhealthyPartition{
		Index: index, Leader: int32(s.committed.Leader), Assignment: ident.Int32s(s.committed.Replicas), ISR: s.isr,
	}
	for _, p := range problems {
		if c := s.get(p.conditionType); p.affects(s) {
			u.Problems = append(u.Problems,
				hwv1alpha1.PartitionProblem{Type: c.Type, Reason: c.Reason, Message: c.Message})
		}
	}
	return u
}

// conditionsOf is the inverse of describeUnhealthy.
func conditionsOf(u hwv1alpha1.UnhealthyPartition) (all []metav1.Condition) {
	for _, shown := range u.Problems {
		if i := slices.IndexFunc(problems, func(p problem) bool { return p.conditionType == shown.Type }); i >= 0 {
			all = append(all, metav1.Condition{Type: shown.Type, Status: problems[i].status, Reason: shown.Reason,
				Message: shown.Message})
		}
	}
	return all
}

// withoutISRProblems returns what remains of a list while the quorum is unavailable.
func withoutISRProblems(stored []hwv1alpha1.UnhealthyPartition) (rest []hwv1alpha1.UnhealthyPartition) {
	for _, u := range stored {
		u.Problems = slices.DeleteFunc(slices.Clone(u.Problems), func(p hwv1alpha1.PartitionProblem) bool {
			return slices.Contains(needQuorum, p.Type)
		})
		if len(u.Problems) > 0 {
			rest = append(rest, u)
		}
	}
	return rest
}
