package access

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// A GuardedTopic is a topic's name, and the metadata whose ACLs apply to it.
type GuardedTopic struct {
	Image *metadata.Image
	Name  string
}

// EscapeDenial returns the principals that an ACL denies reading the source, but not its copy, in sorted order. What a
// principal is allowed does not matter, because its User may be applied after the copy exists.
func EscapeDenial(source, copied GuardedTopic) []string {
	// The verdicts change only where a denied range begins or ends, so it suffices to try those hosts.
	principals, hosts := map[string]bool{}, map[netip.Addr]bool{{}: true}
	for _, e := range source.Denials() {
		principals[e.Principal] = true
	}
	for _, e := range slices.Concat(source.Denials(), copied.Denials()) {
		first, after := boundsOf(e.Host)
		hosts[first], hosts[after] = true, true
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(principals)), func(principal string) bool {
		for host := range hosts {
			if source.deniesRead(principal, host) && !copied.deniesRead(principal, host) {
				return false
			}
		}
		return true
	})
}

// Denials returns the ACLs that deny an operation on the topic.
func (t GuardedTopic) Denials() (denials []*ACLEntry) {
	for e := range t.Image.ACLs() {
		if e.ResourceType == int8(kmsg.ACLResourceTypeTopic) && e.PermissionType == int8(kmsg.ACLPermissionTypeDeny) && covers(e, t.Name) {
			denials = append(denials, e)
		}
	}
	return denials
}

func (t GuardedTopic) deniesRead(principal string, host netip.Addr) bool {
	principalType, name, _ := strings.Cut(principal, ":")
	return RulesFor(t.Image, Caller{principalType, name, host}, kmsg.ACLResourceTypeTopic).Check(kmsg.ACLOperationRead, t.Name) == Denied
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
