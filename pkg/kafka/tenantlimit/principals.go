package tenantlimit

import (
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// Principals has the prefixes of a tenant's principals, such as User:shop. and User:system:serviceaccount:shop:.
type Principals []string

// Includes reports whether a principal is the tenant's.
func (p Principals) Includes(principal string) bool {
	return slices.ContainsFunc(p, func(prefix string) bool { return strings.HasPrefix(principal, prefix) })
}

// PeersOf returns the principals of the tenant that has a principal, or nil if none has it.
func PeersOf(image *metadata.Image, principal string) Principals {
	_, limits, _ := OfPrincipal(image, principal)
	return limits.Principals
}

// OfPrincipal returns the prefix and the limits of the tenant that has a principal.
func OfPrincipal(image *metadata.Image, principal string) (prefix string, _ Limits, found bool) {
	return find(decoded(image), principal)
}

// PrefixFinder returns a function that finds the prefix of the tenant that has a principal, or "". It decodes the limits once.
func PrefixFinder(image *metadata.Image) func(principal string) string {
	tenants := maps.Collect(decoded(image))
	return func(principal string) string {
		prefix, _, _ := find(maps.All(tenants), principal)
		return prefix
	}
}

func find(tenants iter.Seq2[string, Limits], principal string) (prefix string, _ Limits, found bool) {
	for prefix, limits := range tenants {
		if limits.Principals.Includes(principal) {
			return prefix, limits, true
		}
	}
	return "", Limits{}, false
}

// decoded yields the limits of each prefix.
func decoded(image *metadata.Image) iter.Seq2[string, Limits] {
	return func(yield func(string, Limits) bool) {
		for prefix, text := range recorded(image).All() {
			var limits Limits
			if json.Unmarshal([]byte(text), &limits) == nil && !yield(prefix, limits) {
				return
			}
		}
	}
}
