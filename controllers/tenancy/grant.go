package tenancy

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// Object is a Topic, Partition or User.
type Object interface {
	GetName() string
	GetNamespace() string
	ReplicaSetKey() types.NamespacedName
}

// IsTenant reports whether an object references a ReplicaSet in another namespace.
func IsTenant(object Object) bool { return object.ReplicaSetKey().Namespace != object.GetNamespace() }

// Name returns an object's name as its ReplicaSet's administrator needs it: with the namespace, if that is a tenant's.
func Name(object Object) string {
	if IsTenant(object) {
		return object.GetNamespace() + "/" + object.GetName()
	}
	return object.GetName()
}

// NotFound is the message for an object without a ReplicaSet. A namespace without a grant cannot tell whether one exists.
func NotFound(object Object) string {
	key := object.ReplicaSetKey()
	if IsTenant(object) {
		return fmt.Sprintf("ReplicaSet %s does not exist, is not watched by the operator, or does not list namespace %s in spec.tenants; "+
			"if the namespace was recreated, the ReplicaSet's administrator must confirm its grant", key, object.GetNamespace())
	}
	return fmt.Sprintf("ReplicaSet %s does not exist in namespace %s or is being deleted: create it, or correct the name or namespace in spec.replicaSetRef", key.Name, key.Namespace)
}

// Tenants returns the entries of spec.tenants that have an effect. The ReplicaSet's own namespace needs no grant.
func Tenants(set *resolved.ReplicaSet) []hwv1alpha1.Tenant {
	return slices.DeleteFunc(slices.Clone(declared(set)), func(t hwv1alpha1.Tenant) bool { return t.Namespace == set.Namespace })
}

// Prefixes returns the prefix of each of the Tenants whose grant is not suspended, by namespace.
func Prefixes(set *resolved.ReplicaSet) map[string]string {
	prefixes := map[string]string{}
	for _, tenant := range Tenants(set) {
		if _, suspended := (Grant{set: set, tenant: tenant}).overlap(); !suspended {
			prefixes[tenant.Namespace] = tenant.Prefix
		}
	}
	return prefixes
}

func declared(set *resolved.ReplicaSet) []hwv1alpha1.Tenant {
	if set == nil || set.Spec.Tenants == nil {
		return nil
	}
	return *set.Spec.Tenants
}

// Grant is what one namespace may do with a ReplicaSet. The zero value allows nothing.
type Grant struct {
	set    *resolved.ReplicaSet
	tenant hwv1alpha1.Tenant
	// own is set for the ReplicaSet's namespace, which may do everything.
	own bool
	// shared has the Kafka topics of other namespaces that it may read.
	shared []string
}

// For returns the grant of a namespace, if it has one. A recreated namespace has none until it is confirmed. set may be nil.
func For(set *resolved.ReplicaSet, namespace string) (_ Grant, found bool) {
	switch {
	case set == nil:
		return Grant{}, false
	case set.Namespace == namespace:
		return Grant{set: set, own: true}, true
	}
	for _, tenant := range declared(set) {
		if tenant.Namespace == namespace && !unconfirmed(tenant, set.Status.Tenants) {
			return Grant{set: set, tenant: tenant}, true
		}
	}
	return Grant{}, false
}

func (g Grant) covers(name string) bool { return strings.HasPrefix(name, g.tenant.Prefix) }

// overlap returns a tenant whose names could equal this one's, or collide with them as Kafka's topic names do on . and _.
func (g Grant) overlap() (other hwv1alpha1.Tenant, found bool) {
	for _, other := range declared(g.set) {
		if other.Namespace != g.tenant.Namespace && other.Namespace != g.set.Namespace && overlaps(other.Prefix, g.tenant.Prefix) {
			return other, true
		}
	}
	return other, false
}

// Overlaps reports whether the grant is suspended, because another tenant could have its names.
func (g Grant) Overlaps() bool { return g.checkOverlap() != nil }

func overlaps(a, b string) bool {
	for i := range min(len(a), len(b)) {
		if x, y := a[i], b[i]; x != y && (x != '.' || y != '_') && (x != '_' || y != '.') {
			return false
		}
	}
	return true
}

// checkOverlap suspends both of 2 overlapping grants. If either one prevailed, a mistake could expose the other's records.
func (g Grant) checkOverlap() error {
	if _, found := g.overlap(); found {
		return fmt.Errorf("the grant for namespace %s is invalid; the administrator of ReplicaSet %s/%s must correct spec.tenants", g.tenant.Namespace, g.set.Namespace, g.set.Name)
	}
	return nil
}

// Problems describes the invalid entries of spec.tenants, for the ReplicaSet's administrator. watched has the namespaces
// that the operator watches, or is empty for all.
func Problems(set *resolved.ReplicaSet, watched []string) (problems []string) {
	for _, tenant := range declared(set) {
		field := fmt.Sprintf("spec.tenants[%s]", tenant.Namespace)
		switch other, overlapping := (Grant{set: set, tenant: tenant}).overlap(); {
		case tenant.Namespace == set.Namespace:
			problems = append(problems, field+" has no effect, because the ReplicaSet's own namespace is not restricted: remove it")
		case overlapping:
			problems = append(problems, fmt.Sprintf("%s is suspended, because its prefix %q overlaps %q of namespace %s: change one of them",
				field, tenant.Prefix, other.Prefix, other.Namespace))
		case len(watched) > 0 && !slices.Contains(watched, tenant.Namespace):
			problems = append(problems, field+" has no effect, because the operator does not watch that namespace: add it to the chart's watchNamespaces or to --watch-namespaces")
		}
	}
	return problems
}
