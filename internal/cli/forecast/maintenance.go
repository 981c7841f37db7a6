package forecast

import (
	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// openWindow adds a step and removes the maintenance windows, if only they keep the operator from continuing.
func (s *simulation) openWindow() bool {
	rs := s.replicaSet()
	if strategy := rs.Spec.UpdateStrategy; strategy == nil || strategy.Maintenance == nil || progressReason(rs) != hwv1alpha1.ReasonAwaitingMaintenanceWindow {
		return false
	}
	s.rec.step(AwaitWindow, rs.Name, meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetProgressing).Message)
	s.rec.assume("the work fits into that maintenance window; otherwise it continues in the next")
	open := rs.DeepCopy()
	open.Spec.UpdateStrategy.Maintenance = nil
	s.api.write(rs, open)
	return true
}
