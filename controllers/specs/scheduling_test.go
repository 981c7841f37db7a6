package specs_test

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestVotersWithTheirOwnSchedulingInheritOnlyTheOtherPodSettings(t *testing.T) {
	rs := set(full)
	rs.Spec.Pods.PriorityClassName, rs.Spec.Pods.TerminationGracePeriodSeconds = "high", new(int64(120))
	rs.Spec.Quorum.Scheduling = &hwv1alpha1.SchedulingSpec{NodeSelector: map[string]hwv1alpha1.LabelText{"pool": "small"}}
	voter, broker := pod(t, rs, 1000, true), pod(t, rs, 0, true)
	if s := voter.Spec; len(s.NodeSelector) != 1 || s.NodeSelector["pool"] != "small" || s.Tolerations != nil || s.PriorityClassName != "" || len(s.TopologySpreadConstraints) != 1 {
		t.Errorf("the voter should have only its own scheduling and the default spread: %+v", s)
	}
	if voter.Labels["team"] != "a" || *voter.Spec.TerminationGracePeriodSeconds != 120 {
		t.Errorf("the voter should inherit labels and the grace period: %+v", voter)
	}
	if s := broker.Spec; len(s.NodeSelector) != 1 || s.NodeSelector["disk"] != "ssd" || s.PriorityClassName != "high" {
		t.Errorf("the broker should keep its scheduling: %+v", s)
	}
}
