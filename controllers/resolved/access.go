package resolved

import (
	"cmp"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// IsOpen reports whether TLS, logins and ACLs apply only where the spec requests them.
func (rs *ReplicaSet) IsOpen() bool { return rs.Spec.ClientAccess == hwv1alpha1.ClientAccessOpen }

// AdminUserName is the name of the User, and of its Secret, that the operator creates unless the cluster is open.
func (rs *ReplicaSet) AdminUserName() string { return (*hwv1alpha1.ReplicaSet)(rs).AdminUserName() }

// EffectiveListeners returns the client listeners with defaults applied. An anonymous one has no authentication methods.
func (rs *ReplicaSet) EffectiveListeners() []hwv1alpha1.Listener {
	open := rs.IsOpen()
	listeners := slices.Clone(rs.Spec.DeclaredListeners())
	switch {
	case len(listeners) > 0:
	case open:
		listeners = []hwv1alpha1.Listener{{Name: "internal", Port: hwv1alpha1.DefaultOpenPort}}
	default:
		listeners = []hwv1alpha1.Listener{{Name: "tls", Port: hwv1alpha1.DefaultPort}}
	}
	for i := range listeners {
		l := &listeners[i]
		l.Type = cmp.Or(l.Type, hwv1alpha1.ListenerInternal)
		if l.IsAnonymous() {
			l.Authentication = nil
		}
		if open {
			continue
		}
		l.TLS = true // The schema rejects false, but not in an object that was stored before that rule.
		if len(l.Authentication) == 0 {
			l.Authentication = []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512}
		}
	}
	return listeners
}

// EffectiveAuthorization returns spec.authorization with defaults applied. Its mode is never empty.
func (rs *ReplicaSet) EffectiveAuthorization() hwv1alpha1.AuthorizationSpec {
	a := *cmp.Or(rs.Spec.Authorization, &hwv1alpha1.AuthorizationSpec{Mode: hwv1alpha1.AuthorizationDisabled})
	if a.Mode == "" || !rs.IsOpen() {
		a.Mode = hwv1alpha1.AuthorizationEnforce
	}
	return a
}

// EnforcesACLs reports whether the brokers are to reject the requests that no ACL allows.
func (rs *ReplicaSet) EnforcesACLs() bool {
	return rs.EffectiveAuthorization().Mode == hwv1alpha1.AuthorizationEnforce
}
