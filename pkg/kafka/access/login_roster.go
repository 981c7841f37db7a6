package access

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// RosterFile is an optional file in the directory of node.yaml, with a Roster.
const RosterFile = "users"

// Roster maps the UID of each User that exists to the Digest of the access that its principal should have, to Current,
// or to Unknown.
//
// Metadata from a backup or from older volumes can have Users that were deleted since, and earlier passwords and ACLs of
// the others. The operator can correct that only once the cluster runs. It therefore gives a roster to the brokers
// before they start on such metadata, and withdraws it when the roster covers all grants. Metadata that is up to date
// matches the digests, so its principals log in without waiting for the operator.
type Roster map[string]string

// The values of a Roster other than digests.
const (
	// Current admits a principal whose access the operator has found up to date in the running cluster.
	Current = "current"
	// Unknown matches no access.
	Unknown = ""
)

// ParseRoster reads the result of Roster.String.
func ParseRoster(text string) Roster {
	roster := Roster{}
	for entry := range strings.FieldsSeq(text) {
		uid, access, _ := strings.Cut(entry, "=")
		roster[uid] = access
	}
	return roster
}

// String returns sorted lines of the form UID=VALUE.
func (r Roster) String() string {
	var lines []string
	for _, uid := range slices.Sorted(maps.Keys(r)) {
		lines = append(lines, uid+"="+r[uid])
	}
	return strings.Join(lines, "\n")
}

// Admits reports whether the roster vouches for every User that a principal's grants name. A grant of a new User does
// not suffice: the operator removes the old grant only after it has replaced the credentials.
func (r Roster) Admits(image *metadata.Image, principal string) bool {
	for grant := range grantsOf(image, principal) {
		if !r.vouchesFor(image, grant) {
			return false
		}
	}
	return true
}

// Covers reports whether the roster admits every principal.
func (r Roster) Covers(image *metadata.Image) bool {
	for grant := range LoginGrants(image) {
		if !r.vouchesFor(image, grant) {
			return false
		}
	}
	return true
}

// Confirm marks as Current each User of which the running cluster has no outdated access. Later changes of such a User
// then do not interrupt its clients while the roster waits for another one.
func (r Roster) Confirm(image *metadata.Image) {
	outdated := map[string]bool{}
	for grant := range LoginGrants(image) {
		if user, _ := grant.User(); !r.vouchesFor(image, grant) {
			outdated[user.UID] = true
		}
	}
	for uid := range r {
		if !outdated[uid] {
			r[uid] = Current
		}
	}
}

func (r Roster) vouchesFor(image *metadata.Image, grant LoginGrant) bool {
	user, ofUser := grant.User()
	return !ofUser || r[user.UID] == Current || r[user.UID] == Digest(image, grant.Principal)
}

// Digest identifies the ACLs and SCRAM credentials of a principal. It covers a credential by its random salt, which any
// client can request, so it does not help to guess the password. It ignores the IDs of ACLs, which a restore replaces.
func Digest(image *metadata.Image, principal string) string {
	var parts []string
	for e := range image.ACLsOfPrincipal(principal) {
		parts = append(parts, fmt.Sprintf("%d %d %q %q %d %d", e.ResourceType, e.PatternType, e.ResourceName, e.Host, e.Operation, e.PermissionType))
	}
	for _, mechanism := range []int8{SHA256, SHA512} {
		if credential, ok := image.ScramCredential(mechanism, strings.TrimPrefix(principal, "User:")); ok {
			parts = append(parts, fmt.Sprintf("%d %x", mechanism, credential.Salt))
			if r := credential.Rotation; r != nil { // It has kept the salt.
				parts = append(parts, fmt.Sprintf("%d rotated %d %d", mechanism, r.AtMs, r.UntilMs))
			}
		}
	}
	slices.Sort(parts)
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(slices.Compact(parts), "\n"))))
}
