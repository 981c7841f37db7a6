package tenancy

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// Everything that is given to a namespace belongs to its UID, not to its name. status.tenants records that UID, and keeps
// it after the grant is removed.
//
// A grant belongs to the namespace in the tenant's namespaceUID, or else the last that had a grant, or else the first that
// the operator finds. Any other namespace of that name has none.
//
// A namespace that the administrator confirms with its predecessor's prefix is the same tenant, as after a restore, and
// keeps the topics that others share with it. With another prefix it is a new tenant, which a share must name by its UID.

// Admits reports whether the namespace with a name and a UID may have the grant for that name. uid is empty if unknown.
func Admits(set *resolved.ReplicaSet, namespace string, uid types.UID) bool {
	all := declared(set)
	i := slices.IndexFunc(all, func(t hwv1alpha1.Tenant) bool { return t.Namespace == namespace })
	return i >= 0 && admits(all[i], statusOf(set.Status.Tenants, namespace), uid)
}

func admits(tenant hwv1alpha1.Tenant, recorded hwv1alpha1.TenantStatus, uid types.UID) bool {
	return uid == cmp.Or(types.UID(tenant.NamespaceUID), recorded.GrantedUID, uid)
}

// unconfirmed reports whether the operator has found another namespace than the one that a grant belongs to.
func unconfirmed(tenant hwv1alpha1.Tenant, recorded []hwv1alpha1.TenantStatus) bool {
	status := statusOf(recorded, tenant.Namespace)
	return status.UID != "" && !admits(tenant, status, status.UID)
}

// Bind returns the next status.tenants: the present grants, and then the most recently removed ones. uids has the UIDs of
// the tenants' namespaces that exist.
func Bind(set *resolved.ReplicaSet, recorded []hwv1alpha1.TenantStatus, uids map[string]types.UID) (next []hwv1alpha1.TenantStatus) {
	removed := slices.Clone(recorded)
	for _, tenant := range Tenants(set) {
		status := statusOf(recorded, tenant.Namespace)
		if status.UID = cmp.Or(uids[tenant.Namespace], status.UID); status.UID != "" {
			next = append(next, bind(tenant, status))
		}
		removed = slices.DeleteFunc(removed, func(s hwv1alpha1.TenantStatus) bool { return s.Namespace == tenant.Namespace })
	}
	next = append(next, removed...)
	return next[:min(len(next), hwv1alpha1.MaxTenantStatuses)]
}

// bind passes a grant to the namespace that was found last, if that may have it. A later edit of the prefix is not recorded,
// because it may already be meant for the next team.
func bind(tenant hwv1alpha1.Tenant, status hwv1alpha1.TenantStatus) hwv1alpha1.TenantStatus {
	if status.UID == status.GrantedUID || !admits(tenant, status, status.UID) {
		return status
	}
	if status.GrantedUID != "" && status.Prefix != tenant.Prefix {
		status.ReaderUID = status.UID
	}
	status.GrantedUID, status.Prefix = status.UID, tenant.Prefix
	return status
}

// binding returns the tenant's status with the spec applied, because a confirmation takes effect before the status shows it.
func (g Grant) binding() hwv1alpha1.TenantStatus {
	return bind(g.tenant, statusOf(g.set.Status.Tenants, g.tenant.Namespace))
}

// isReader reports whether an entry of a Topic's readers means the namespace that has the grant.
func (g Grant) isReader(reader hwv1alpha1.TopicReader) bool {
	bound, uid := g.binding(), types.UID(reader.NamespaceUID)
	return reader.Namespace == g.tenant.Namespace && (uid == bound.ReaderUID || uid != "" && uid == bound.GrantedUID)
}

// readerEntry returns the entry of a Topic's readers that shares it with the tenant.
func (g Grant) readerEntry() string {
	if bound := g.binding(); bound.ReaderUID != "" {
		return fmt.Sprintf("{namespace: %s, namespaceUID: %s}", g.tenant.Namespace, bound.GrantedUID)
	}
	return "namespace " + g.tenant.Namespace
}

// Unconfirmed describes the grants that wait for the ReplicaSet's administrator. bound is the result of Bind.
func Unconfirmed(set *resolved.ReplicaSet, bound []hwv1alpha1.TenantStatus) (problems []string) {
	for _, tenant := range Tenants(set) {
		if !unconfirmed(tenant, bound) {
			continue
		}
		status, shares := statusOf(bound, tenant.Namespace), "the topics that others share with that name"
		if bind(hwv1alpha1.Tenant{NamespaceUID: string(status.UID), Prefix: tenant.Prefix}, status).ReaderUID != status.ReaderUID {
			shares = fmt.Sprintf("none of the topics that others shared with the tenant of the prefix %q", status.Prefix)
		}
		problems = append(problems, fmt.Sprintf("spec.tenants[%s] is suspended, because it belongs to another namespace of that name: to give the present "+
			"one everything with the prefix %q, including existing records, and %s, set namespaceUID: %s. "+
			"For another team, set that together with another prefix, or remove the grant",
			tenant.Namespace, tenant.Prefix, shares, status.UID))
	}
	return problems
}

func statusOf(all []hwv1alpha1.TenantStatus, namespace string) hwv1alpha1.TenantStatus {
	for _, status := range all {
		if status.Namespace == namespace {
			return status
		}
	}
	return hwv1alpha1.TenantStatus{Namespace: namespace}
}
