package v1alpha1

import (
	"cmp"
	"slices"
)

// ClientAccess selects whether clients must be authenticated and authorized.
// +kubebuilder:validation:Enum=Authenticated;Open
type ClientAccess string

const (
	// ClientAccessAuthenticated requires TLS and a login on every listener, and enforces ACLs.
	ClientAccessAuthenticated ClientAccess = "Authenticated"
	// ClientAccessOpen applies TLS, authentication and ACLs only where the spec requests them.
	ClientAccessOpen ClientAccess = "Open"
)

// The ports of the listener that a ReplicaSet has without spec.listeners.
const (
	// DefaultPort has TLS and SCRAM-SHA-512.
	DefaultPort int32 = 9096
	// DefaultOpenPort is anonymous and unencrypted. It replaces DefaultPort with ClientAccessOpen.
	DefaultOpenPort int32 = 9092
)

// AdminUserName is the name of the User, and of its Secret, that the operator creates unless client access is Open.
func (rs *ReplicaSet) AdminUserName() string { return rs.Name + "-admin" }

// PredatesClientAccess reports whether the status was last written by release 0.4.0 or earlier, whose clusters were
// open unless their spec secured them.
func (rs *ReplicaSet) PredatesClientAccess() bool {
	return rs.Status.ClusterID != "" && rs.Status.ClientAccess == ""
}

// SecuresClients reports whether the spec itself requests everything that ClientAccessAuthenticated implies, so that
// clientAccess makes no difference to clients.
func (s *ReplicaSetSpec) SecuresClients() bool {
	exposed := func(l Listener) bool { return !l.TLS || l.IsAnonymous() }
	listeners := s.DeclaredListeners()
	return len(listeners) > 0 && !slices.ContainsFunc(listeners, exposed) &&
		s.Authorization != nil && cmp.Or(s.Authorization.Mode, AuthorizationEnforce) == AuthorizationEnforce
}

// IsAnonymous reports whether the listener specifies no way to log in.
func (l Listener) IsAnonymous() bool {
	return len(l.Authentication) == 0 || slices.Contains(l.Authentication, AuthenticationNone)
}
