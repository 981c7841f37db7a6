package v1alpha1

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// EffectiveUsername is spec.username or its default.
func (u *User) EffectiveUsername() string { return cmp.Or(u.Spec.Username, u.Name) }

// TokenGroup returns the name of the group in OIDC tokens that the User stands for, if it does.
func (u *User) TokenGroup() (name string, isGroup bool) {
	return strings.CutPrefix(u.Spec.Username, "Group:")
}

// Principal returns the User's Kafka principal, such as User:orders, User:CN=orders or Group:sso/analysts.
func (u *User) Principal() string {
	_, isGroup := u.TokenGroup()
	switch auth := u.Spec.Authentication; {
	case isGroup:
		return u.Spec.Username
	case auth.Type == UserCertificate:
		return "User:CN=" + u.EffectiveUsername()
	case auth.Type == UserServiceAccount && auth.ServiceAccountRef != nil:
		account := auth.ServiceAccountRef
		return "User:system:serviceaccount:" + cmp.Or(account.Namespace, u.Namespace) + ":" + string(account.Name)
	}
	return "User:" + u.EffectiveUsername()
}

// SecretName returns the name of the User's Secret, or "" for a User of type External.
func (u *User) SecretName() string {
	switch {
	case u.Spec.Authentication.Type == UserExternal:
		return ""
	case u.Spec.Secret != nil && u.Spec.Secret.Name != "":
		return string(u.Spec.Secret.Name)
	}
	return u.Name
}

// ManagedGroups returns spec.groups, and after them an entry without configs for each group that only the status has.
func (u *User) ManagedGroups() []UserGroup {
	groups := slices.Clone(u.Spec.Groups)
	for _, name := range u.Status.Groups {
		if !slices.ContainsFunc(groups, func(g UserGroup) bool { return g.Name == name }) {
			groups = append(groups, UserGroup{Name: name})
		}
	}
	return groups
}

// PasswordOverlap returns for how long a rotation keeps the old password valid.
func (u *User) PasswordOverlap() (overlap time.Duration) {
	if r := u.Spec.Authentication.Rotation; r != nil {
		overlap, _ = r.Overlap.Parse() // The CRD has validated it.
	}
	return overlap
}

// RotationRequest returns rotation.requestedAt in UTC, or "".
func (u *User) RotationRequest() string {
	if r := u.Spec.Authentication.Rotation; r != nil && r.RequestedAt != nil {
		return r.RequestedAt.UTC().Format(time.RFC3339)
	}
	return ""
}

// RotationCommand returns the User's RotationAnnotation, if that is valid.
func (u *User) RotationCommand() (command RotationCommand, found bool) {
	text, found := u.Annotations[RotationAnnotation]
	if !found || u.Spec.Authentication.Type != UserPassword || json.Unmarshal([]byte(text), &command) != nil {
		return RotationCommand{}, false
	}
	overlap, err := command.Overlap.Parse()
	return command, err == nil && overlap >= 0 && overlap <= 30*24*time.Hour && !command.RequestedAt.IsZero()
}

// Observed reports whether the status reflects the spec and the RotationCommand.
func (u *User) Observed() bool {
	command, found := u.RotationCommand()
	return u.Status.ObservedGeneration == u.Generation && (!found || command.RequestedAt.Equal(u.Status.ObservedRotation))
}
