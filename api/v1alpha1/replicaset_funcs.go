package v1alpha1

// DeclaredListeners returns spec.listeners, or nil if it is unset. The field is a pointer so that ReplicaSetSpec is
// comparable.
func (s *ReplicaSetSpec) DeclaredListeners() []Listener {
	if s.Listeners == nil {
		return nil
	}
	return *s.Listeners
}

// DeclaredConfig returns spec.config, or nil if it is unset. The field is a pointer for the same reason.
func (s *ReplicaSetSpec) DeclaredConfig() map[string]ConfigValue {
	if s.Config == nil {
		return nil
	}
	return *s.Config
}

// DeclaredRemovedBrokers returns spec.removedBrokers, or nil if it is unset. The field is a pointer for the same reason.
func (s *ReplicaSetSpec) DeclaredRemovedBrokers() []int32 {
	if s.RemovedBrokers == nil {
		return nil
	}
	return *s.RemovedBrokers
}
