package tenancy

import (
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
)

const serviceAccountPrefix = "system:serviceaccount:"

// Principals returns the principals that Grant.CheckPrincipal allows a namespace, or nil if its grant is missing or suspended.
func Principals(set *resolved.ReplicaSet, namespace string) (principals tenantlimit.Principals) {
	prefix, granted := Prefixes(set)[namespace]
	if !granted {
		return nil
	}
	names := []string{prefix, "CN=" + prefix, serviceAccountPrefix + namespace + ":"}
	for _, oidc := range oidcPrefixes(set) {
		if externalName(set, oidc+prefix) == prefix {
			names = append(names, oidc+prefix)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		principals = append(principals, "User:"+name)
	}
	for _, oidc := range GroupPrefixes(set) {
		if groupName(set, oidc+prefix) == prefix {
			principals = append(principals, access.GroupPrefix+oidc+prefix)
		}
	}
	return principals
}

// groupName returns the part of a group in tokens that must have the tenant's prefix: what follows the longest of the
// GroupPrefixes, or "" if none matches.
func groupName(set *resolved.ReplicaSet, group string) (name string) {
	for _, prefix := range GroupPrefixes(set) { // Of 2 that match, the longer one is later.
		if rest, found := strings.CutPrefix(group, prefix); found {
			name = rest
		}
	}
	return name
}

// GroupPrefixes returns the prefixes of the listeners' oidc.groups, in order.
func GroupPrefixes(set *resolved.ReplicaSet) (prefixes []string) {
	for _, provider := range providers(set) {
		if provider.Groups != nil {
			prefixes = append(prefixes, provider.Groups.Prefix)
		}
	}
	slices.Sort(prefixes)
	return slices.Compact(prefixes)
}

// externalName returns the part of an External User's name that must have the tenant's prefix: what follows CN=, or the
// longest principal prefix of an OIDC listener. A name that already belongs to a tenant or a ServiceAccount is not read
// in the second way, so that no choice of prefixes gives a principal 2 owners.
func externalName(set *resolved.ReplicaSet, username string) string {
	name := strings.TrimPrefix(username, "CN=")
	owns := func(t hwv1alpha1.Tenant) bool { return strings.HasPrefix(name, t.Prefix) }
	if slices.ContainsFunc(Tenants(set), owns) || strings.HasPrefix(username, serviceAccountPrefix) {
		return name
	}
	for _, prefix := range oidcPrefixes(set) {
		if rest := strings.TrimPrefix(username, prefix); len(rest) < len(name) {
			name = rest
		}
	}
	return name
}

// providers includes those of the listeners whose change or removal waits, because clients still use them.
func providers(set *resolved.ReplicaSet) (all []*hwv1alpha1.OIDCProvider) {
	for _, l := range slices.Concat(set.Spec.DeclaredListeners(), set.Status.AppliedListeners()) {
		if l.OIDC != nil {
			all = append(all, l.OIDC)
		}
	}
	return all
}

func oidcPrefixes(set *resolved.ReplicaSet) (prefixes []string) {
	for _, provider := range providers(set) {
		for _, p := range []*hwv1alpha1.OIDCPrincipal{provider.Principal, provider.FallbackPrincipal} {
			if p != nil {
				prefixes = append(prefixes, p.Prefix)
			}
		}
	}
	return prefixes
}
