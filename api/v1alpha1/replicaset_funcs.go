package v1alpha1

import "slices"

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

// BrokerIDs returns the IDs of the brokers that the spec requests, in ascending order: the lowest ones that are not in
// removedBrokers, as many as replicas. status.nodes has those that exist.
func (s *ReplicaSetSpec) BrokerIDs() (ids []int32) {
	for id := int32(0); len(ids) < int(s.Replicas); id++ {
		if !slices.Contains(s.DeclaredRemovedBrokers(), id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// SkipsBrokerIDs reports whether BrokerIDs are other than 0 to replicas-1.
func (s *ReplicaSetSpec) SkipsBrokerIDs() bool {
	return slices.ContainsFunc(s.DeclaredRemovedBrokers(), func(id int32) bool { return id < s.Replicas })
}
