package v1alpha1

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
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

// EffectiveClientAccess is spec.clientAccess, or else the value that is in force.
func (rs *ReplicaSet) EffectiveClientAccess() ClientAccess {
	secured := rs.Spec.SecuresClients() || meta.IsStatusConditionTrue(rs.Status.Conditions, ReplicaSetSecured)
	if rs.Spec.ClientAccess == "" && rs.PredatesClientAccess() && !secured {
		return ClientAccessOpen
	}
	return cmp.Or(rs.Spec.ClientAccess, rs.Status.ClientAccess, ClientAccessAuthenticated)
}

// SecuresClients reports whether the spec itself requests everything that ClientAccessAuthenticated implies, so that
// clientAccess makes no difference to clients.
func (s *ReplicaSetSpec) SecuresClients() bool {
	exposed := func(l Listener) bool { return !l.TLS || len(l.methods()) == 0 }
	listeners := s.DeclaredListeners()
	return len(listeners) > 0 && !slices.ContainsFunc(listeners, exposed) &&
		s.Authorization != nil && cmp.Or(s.Authorization.Mode, AuthorizationEnforce) == AuthorizationEnforce
}

// EffectiveListeners returns the client listeners with defaults applied. An anonymous one has no authentication methods.
func (rs *ReplicaSet) EffectiveListeners() []Listener {
	open := rs.EffectiveClientAccess() == ClientAccessOpen
	listeners := slices.Clone(rs.Spec.DeclaredListeners())
	switch {
	case len(listeners) > 0:
	case open:
		listeners = []Listener{{Name: "internal", Port: DefaultOpenPort}}
	default:
		listeners = []Listener{{Name: "tls", Port: DefaultPort}}
	}
	for i := range listeners {
		l := &listeners[i]
		l.Type = cmp.Or(l.Type, ListenerInternal)
		l.Authentication = l.methods()
		if open {
			continue
		}
		l.TLS = true // The schema rejects false, but not in an object that was stored before that rule.
		if len(l.Authentication) == 0 {
			l.Authentication = []AuthenticationMethod{AuthenticationScramSHA512}
		}
	}
	return listeners
}

func (l Listener) methods() []AuthenticationMethod {
	if slices.Contains(l.Authentication, AuthenticationNone) {
		return nil
	}
	return l.Authentication
}

// EffectiveAuthorization returns spec.authorization with defaults applied. Its mode is never empty.
func (rs *ReplicaSet) EffectiveAuthorization() AuthorizationSpec {
	a := *cmp.Or(rs.Spec.Authorization, &AuthorizationSpec{Mode: AuthorizationDisabled})
	if a.Mode == "" || rs.EffectiveClientAccess() != ClientAccessOpen {
		a.Mode = AuthorizationEnforce
	}
	return a
}

// EnforcesACLs reports whether the brokers are to reject the requests that no ACL allows.
func (rs *ReplicaSet) EnforcesACLs() bool {
	return rs.EffectiveAuthorization().Mode == AuthorizationEnforce
}
