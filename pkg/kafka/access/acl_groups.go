package access

import (
	"errors"
	"net/netip"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// GroupPrefix starts the principal of a group in an OIDC token.
const GroupPrefix = identity.GroupType + ":"

// errGroupDenied keeps groups from restricting anything. A token that lacks some
// can therefore only allow less.
var errGroupDenied = errors.New("a group cannot be denied anything, because a client can request a token without its groups; " +
	"deny the operation to User:NAME, or allow the group less")

// IsGroup reports whether a principal names a group.
func IsGroup(principal string) bool {
	name, isGroup := strings.CutPrefix(principal, GroupPrefix)
	return isGroup && name != "" && name != metadata.ACLWildcard
}

// WithGroups adds the rules of a caller's groups, which are names without GroupPrefix.
func (r Rules) WithGroups(image *metadata.Image, groups []string, host netip.Addr, resourceType kmsg.ACLResourceType) Rules {
	add := func(subject metadata.ACLSubject) {
		if set := image.ACLSet(subject); !set.Empty() { // Most of a person's groups have no ACL.
			r = append(r, set)
		}
	}
	for _, name := range groups {
		subject := metadata.ACLSubject{PrincipalType: identity.GroupType, PrincipalName: name, ResourceType: int8(resourceType)}
		add(subject)
		if subject.Host = host.Unmap().WithZone(""); subject.Host.IsValid() {
			add(subject)
			r = image.AppendACLRangeSets(r, subject)
		}
	}
	return r
}
