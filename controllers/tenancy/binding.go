package tenancy

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// A grant belongs to one namespace, not to its name: the one in the tenant's namespaceUID, or else the last that had the
// grant, or else the first that the operator finds. Any other namespace of that name has no grant.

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

// Bind returns the next status.tenants. uids has the UIDs of the tenants' namespaces that exist.
func Bind(set *resolved.ReplicaSet, recorded []hwv1alpha1.TenantStatus, uids map[string]types.UID) (next []hwv1alpha1.TenantStatus) {
	for _, tenant := range Tenants(set) {
		status := statusOf(recorded, tenant.Namespace)
		status.UID = cmp.Or(uids[tenant.Namespace], status.UID)
		if status.UID == "" {
			continue
		}
		if admits(tenant, status, status.UID) {
			status.GrantedUID = status.UID
		}
		next = append(next, status)
	}
	return next
}

// Unconfirmed describes the grants that wait for the ReplicaSet's administrator. bound is the result of Bind.
func Unconfirmed(set *resolved.ReplicaSet, bound []hwv1alpha1.TenantStatus) (problems []string) {
	for _, tenant := range Tenants(set) {
		if unconfirmed(tenant, bound) {
			problems = append(problems, fmt.Sprintf("spec.tenants[%s] is suspended, because it belongs to another namespace of that name: to give the present "+
				"one everything with the prefix %q, including existing records, set namespaceUID: %s; otherwise remove the grant. "+
				"With any prefix, it can read the topics whose Topics list that name in spec.readers, so check those first",
				tenant.Namespace, tenant.Prefix, statusOf(bound, tenant.Namespace).UID))
		}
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
