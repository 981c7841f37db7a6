package access

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// TenantOf returns the namespace of the tenant whose User manages a principal, or "".
func TenantOf(image *metadata.Image, principal string) (namespace string) {
	for grant := range grantsOf(image, principal) {
		if user, _ := grant.User(); user.Namespace != "" {
			return user.Namespace
		}
	}
	return ""
}

// AllowsOneTopic reports whether an ACL is an Allow for a topic by its name. Only such an ACL can come from sharing it.
func AllowsOneTopic(e *ACLEntry) bool {
	return allows(e) && e.ResourceType == int8(kmsg.ACLResourceTypeTopic) && !isPrefixed(e) && e.ResourceName != metadata.ACLWildcard
}

// TenantsAllowedOn returns the namespaces of the tenants whose Users have an Allow for a topic by its name.
func TenantsAllowedOn(image *metadata.Image, topic string) map[string]bool {
	namespaces := map[string]bool{}
	for e := range image.ACLs() {
		if e.ResourceName == topic && AllowsOneTopic(e) {
			namespaces[TenantOf(image, e.Principal)] = true
		}
	}
	delete(namespaces, "")
	return namespaces
}

// sharedWith returns Finding.SharedWith for an ACL.
func (in inquiry) sharedWith(e *ACLEntry) (namespace string) {
	if in.prefixOf == nil || !AllowsOneTopic(e) || in.prefixOf(e.Principal) == "" || in.owns(e.Principal, e.ResourceName) {
		return ""
	}
	return TenantOf(in.image, e.Principal)
}

// owns reports whether a topic has the prefix of a principal's tenant.
func (in inquiry) owns(principal, topic string) bool {
	prefix := in.prefixOf(principal)
	return prefix != "" && strings.HasPrefix(topic, prefix)
}
