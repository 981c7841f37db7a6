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
	// The verdicts change only where a denied range begins or ends, so it suffices to try those hosts.
	principals, hosts := map[string]bool{}, map[netip.Addr]bool{{}: true}
	for e := range image.ACLs() {
		denial := e.ResourceType == int8(kmsg.ACLResourceTypeTopic) && e.PermissionType == int8(kmsg.ACLPermissionTypeDeny)
		if !denial || !covers(e, source) && !covers(e, copyName) {
			continue
		}
		if covers(e, source) {
			principals[e.Principal] = true
		}
		first, after := boundsOf(e.Host)
		hosts[first], hosts[after] = true, true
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

// boundsOf returns the first address of an ACL's host or range, and the one after its last. They are zero for the wildcard.
func boundsOf(host string) (first, after netip.Addr) {
	hosts, err := netip.ParsePrefix(host)
	if err != nil {
		first, _ = netip.ParseAddr(host)
		return first, first.Next()
	}
	bytes := hosts.Addr().AsSlice()
	for i := hosts.Bits(); i < 8*len(bytes); i++ {
		bytes[i/8] |= 0x80 >> (i % 8)
	}
	last, _ := netip.AddrFromSlice(bytes)
	return hosts.Masked().Addr(), last.Next()
}
