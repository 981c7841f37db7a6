package tenantlimit

import (
	"strings"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// SameTenant reports whether 2 principals, such as User:shop.app, are the same or have the prefix of the same tenant.
func SameTenant(image *metadata.Image, a, b string) bool {
	tenant := tenantOf(image, a)
	return a == b || tenant != "" && tenant == tenantOf(image, b)
}

// tenantOf returns the longest tenant's prefix that a user name or a certificate's subject starts with.
func tenantOf(image *metadata.Image, principal string) (longest string) {
	name, isUser := strings.CutPrefix(principal, "User:")
	if !isUser {
		return ""
	}
	for prefix := range of(image, strings.TrimPrefix(name, "CN=")) {
		longest = prefix
	}
	return longest
}
