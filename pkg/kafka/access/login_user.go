package access

import "strings"

// UserPrefix starts the credential ID of a User's grant, which continues with TYPE_NAME_UID and, for a tenant, with
// _NAMESPACE. No part contains an underscore.
const UserPrefix = "hwuser_"

// GrantUser is the User object for which the operator has created a grant.
type GrantUser struct {
	// Type is that of its authentication.
	Type, Name, UID string
	// Namespace is set only for a tenant's User.
	Namespace string
}

// Credential returns the credential ID of the User's grant.
func (u GrantUser) Credential() string {
	id := UserPrefix + u.Type + "_" + u.Name + "_" + u.UID
	if u.Namespace != "" {
		id += "_" + u.Namespace
	}
	return id
}

// User returns the User for which the operator has created the grant, if it has.
func (g LoginGrant) User() (GrantUser, bool) {
	rest, ofUser := strings.CutPrefix(g.Credential, UserPrefix)
	parts := append(strings.SplitN(rest, "_", 4), "")
	if !ofUser || len(parts) < 4 {
		return GrantUser{}, false
	}
	return GrantUser{Type: parts[0], Name: parts[1], UID: parts[2], Namespace: parts[3]}, true
}
