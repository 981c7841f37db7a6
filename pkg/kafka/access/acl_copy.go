package access

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// EscapesDenial returns a principal that an ACL denies reading the topic source, but not a copy under another name, or
// "". What the principal is allowed does not matter, because its User may be applied after the copy exists.
func EscapesDenial(image *metadata.Image, source, copyName string) (principal string) {
	// It suffices to try the principals and hosts of the denials on the source.
	principals, hosts := map[string]bool{}, map[netip.Addr]bool{{}: true}
	for e := range image.ACLs() {
		if e.ResourceType != int8(kmsg.ACLResourceTypeTopic) || e.PermissionType != int8(kmsg.ACLPermissionTypeDeny) || !covers(e, source) {
			continue
		}
		principals[e.Principal] = true
		address, _, _ := strings.Cut(e.Host, "/")
		if host, err := netip.ParseAddr(address); err == nil {
			hosts[host] = true
		}
	}
	for _, principal := range slices.Sorted(maps.Keys(principals)) {
		principalType, name, _ := strings.Cut(principal, ":")
		for host := range hosts {
			rules := RulesFor(image, Caller{principalType, name, host}, kmsg.ACLResourceTypeTopic)
			if rules.Check(kmsg.ACLOperationRead, source) == Denied && rules.Check(kmsg.ACLOperationRead, copyName) != Denied {
				return principal
			}
		}
	}
	return ""
}

func covers(e *ACLEntry, name string) bool {
	if isPrefixed(e) {
		return strings.HasPrefix(name, e.ResourceName)
	}
	return e.ResourceName == name || e.ResourceName == metadata.ACLWildcard
}
