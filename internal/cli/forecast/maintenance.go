package forecast

import hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"

// onProgress notes a wait for a maintenance window. In the Progressing condition, any other reason hides it.
func (s *simulation) onProgress(reason, message string) {
	if reason == hwv1alpha1.ReasonAwaitingMaintenanceWindow && s.awaitsWindow == "" {
		s.awaitsWindow = message
	}
}

// openWindow adds a step and removes the maintenance windows, if work waits for them.
func (s *simulation) openWindow() bool {
	if s.awaitsWindow == "" {
		return false
	}
	rs := s.replicaSet()
	s.rec.step(AwaitWindow, rs.Name, s.awaitsWindow)
	s.rec.assume("the work fits into that maintenance window; otherwise it continues in the next")
	open := rs.DeepCopy()
	open.Spec.UpdateStrategy.Maintenance = nil
	s.api.write(rs, open)
	return true
}
