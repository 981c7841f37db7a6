package v1alpha1

// DeclaredListeners returns spec.listeners, or nil if it is unset. The field is a pointer so that ReplicaSetSpec is
// comparable.
func (s *ReplicaSetSpec) DeclaredListeners() []Listener {
	if s.Listeners == nil {
		return nil
	}
	return *s.Listeners
}
