package access

import (
	"bytes"
	"strings"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// Withdrawal is the access that a principal has in old metadata of a cluster, but not in later metadata. It omits host
// notes, which authorize nothing, and the grants of Users, for which a Roster decides.
type Withdrawal struct {
	// Allows are only in the old metadata, and Denials only in the later.
	Allows, Denials []*ACLEntry
	// Credentials are the old ones that were deleted or replaced, or whose previous password was revoked.
	Credentials []*metadata.UserScramCredentialRecord
}

// Withdrawn compares the ACLs and SCRAM credentials of a principal.
func Withdrawn(old, later *metadata.Image, principal string) (w Withdrawal) {
	for e := range old.ACLsOfPrincipal(principal) {
		if allows(e) && !IsUserGrant(e) && !later.HasACL(*e) {
			w.Allows = append(w.Allows, e)
		}
	}
	for e := range later.ACLsOfPrincipal(principal) {
		if _, isNote := NotedAllow(e); !allows(e) && !isNote && !old.HasACL(*e) {
			w.Denials = append(w.Denials, e)
		}
	}
	name, isUser := strings.CutPrefix(principal, "User:")
	for _, mechanism := range []int8{SHA256, SHA512} {
		was, existed := old.ScramCredential(mechanism, name)
		is, exists := later.ScramCredential(mechanism, name)
		if isUser && existed && (!exists || !bytes.Equal(was.Salt, is.Salt) || !bytes.Equal(was.StoredKey, is.StoredKey) || shortensOverlap(was, is)) {
			w.Credentials = append(w.Credentials, was)
		}
	}
	return w
}

// Any reports whether the principal has lost any access.
func (w Withdrawal) Any() bool { return len(w.Allows)+len(w.Denials)+len(w.Credentials) > 0 }

// IsUserGrant reports whether an ACL is the login grant of a User.
func IsUserGrant(e *ACLEntry) bool {
	grant, _ := LoginGrantOf(e)
	_, ofUser := grant.User()
	return ofUser
}
