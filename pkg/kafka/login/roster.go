package login

import (
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// UserPrefix starts the credential ID of a User's grant, which continues with TYPE_NAME_UID and, for a tenant, with
// _NAMESPACE. No part contains an underscore.
const UserPrefix = "hwuser_"

// RosterFile is an optional file in the directory of node.yaml, with a Roster.
const RosterFile = "users"

// Roster is the set of the UIDs of the Users that exist.
//
// Metadata from a backup or from older volumes can have the grants and passwords of Users that were deleted since, and
// the operator can revoke those only once the cluster runs. It therefore gives a roster to the brokers before they start
// on such metadata, and withdraws it when the roster covers all grants.
type Roster map[string]bool

// ParseRoster reads the result of Roster.String.
func ParseRoster(text string) Roster {
	roster := Roster{}
	for uid := range strings.FieldsSeq(text) {
		roster[uid] = true
	}
	return roster
}

// String returns the sorted UIDs, one per line.
func (r Roster) String() string { return strings.Join(slices.Sorted(maps.Keys(r)), "\n") }

// Admits reports whether a principal has no grant of a User outside the roster. A grant of a new User does not suffice:
// the operator removes the old grant only after it has replaced the credentials.
func (r Roster) Admits(image *metadata.Image, principal string) bool {
	for grant := range grantsOf(image, principal) {
		if r.lacks(grant) {
			return false
		}
	}
	return true
}

// Covers reports whether the roster admits every principal.
func (r Roster) Covers(image *metadata.Image) bool {
	for grant := range Grants(image) {
		if r.lacks(grant) {
			return false
		}
	}
	return true
}

func (r Roster) lacks(grant Grant) bool {
	rest, ofUser := strings.CutPrefix(grant.Credential, UserPrefix)
	parts := strings.Split(rest, "_")
	return ofUser && len(parts) >= 3 && !r[parts[2]]
}
