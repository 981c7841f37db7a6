package session

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// TenantError means that a command needs the ReplicaSet's namespace, but runs in that of a tenant.
type TenantError struct {
	Namespace  string
	ReplicaSet client.ObjectKey
}

func (e *TenantError) Error() string {
	return fmt.Sprintf("namespace %s is a tenant of ReplicaSet %s, and this command is for the cluster's administrators; with their permissions, pass --namespace=%s",
		e.Namespace, e.ReplicaSet, e.ReplicaSet.Namespace)
}

// findTenancy returns a *TenantError if the Users or Topics of a namespace reference a ReplicaSet in another one, and nil if
// they do not. replicaSet and user narrow the search unless they are empty.
func findTenancy(ctx context.Context, kube client.Reader, namespace, replicaSet, user string) error {
	var found []client.ObjectKey
	add := func(object tenancy.Object) {
		if key := object.ReplicaSetKey(); tenancy.IsTenant(object) && (replicaSet == "" || key.Name == replicaSet) && !slices.Contains(found, key) {
			found = append(found, key)
		}
	}
	// If a list fails, the caller reports why it has found no ReplicaSet.
	var users hwv1alpha1.UserList
	_ = List(ctx, kube, &users, client.InNamespace(namespace))
	named := func(u hwv1alpha1.User) bool { return u.Name == strings.TrimPrefix(user, namespace+"/") }
	if i := slices.IndexFunc(users.Items, named); i >= 0 {
		users.Items = users.Items[i : i+1]
	}
	for i := range users.Items {
		add(&users.Items[i])
	}
	if len(found) == 0 {
		var topics hwv1alpha1.TopicList
		_ = List(ctx, kube, &topics, client.InNamespace(namespace))
		for i := range topics.Items {
			add(&topics.Items[i])
		}
	}
	switch len(found) {
	case 0:
		return nil
	case 1:
		return &TenantError{namespace, found[0]}
	}
	return Usagef("namespace %s is a tenant of the ReplicaSets %v; choose one with --replicaset NAME or --user", namespace, found)
}

// standInKind marks a ReplicaSet that the API server has not sent.
const standInKind = "TenantStandIn"

// StandIn replaces a ReplicaSet that a tenant cannot read. It has only the name, and a grant that covers all of the
// tenant's objects. ConnectTo, Topics, Partitions and UserKey then stay within the tenant's namespace.
func StandIn(key client.ObjectKey, tenant string) *resolved.ReplicaSet {
	return &resolved.ReplicaSet{
		TypeMeta:   metav1.TypeMeta{Kind: standInKind},
		ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name},
		Spec:       hwv1alpha1.ReplicaSetSpec{Tenants: &[]hwv1alpha1.Tenant{{Namespace: tenant, Topics: &hwv1alpha1.TenantTopics{}}}},
	}
}

// TenantOf returns the tenant's namespace if rs is a StandIn, and otherwise "".
func TenantOf(rs *resolved.ReplicaSet) string {
	if rs.Kind != standInKind {
		return ""
	}
	return (*rs.Spec.Tenants)[0].Namespace
}

// Tenant returns the namespace of the tenant as which the command acts, or "" if it acts in the ReplicaSet's namespace.
// A tenant has only Kafka clients: whatever needs the nodes' own ports, such as Metadata, fails with a *TenantError.
func (c *Cluster) Tenant() string { return TenantOf(c.names) }

// Users lists the Users of a ReplicaSet in one namespace.
func Users(ctx context.Context, kube client.Reader, replicaSet client.ObjectKey, namespace string) ([]hwv1alpha1.User, error) {
	var list hwv1alpha1.UserList
	if err := List(ctx, kube, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list Users: %w", err)
	}
	return slices.DeleteFunc(list.Items, func(u hwv1alpha1.User) bool { return u.ReplicaSetKey() != replicaSet }), nil
}

// tenantCredentials returns those of a tenant's only User. It does not choose among several, because the User decides
// what a report shows, and appears in the audit trail.
func tenantCredentials(ctx context.Context, kube client.Client, rs *resolved.ReplicaSet) (*credentials, error) {
	namespace, key := TenantOf(rs), rs.Key()
	users, err := Users(ctx, kube, key, namespace)
	if err != nil {
		return nil, err
	}
	var names []string
	for i := range users {
		if u := &users[i]; u.Status.SecretName != "" && u.DeletionTimestamp.IsZero() &&
			(len(users) == 1 || !meta.IsStatusConditionFalse(u.Status.Conditions, hwv1alpha1.UserAccepted)) {
			names = append(names, u.Name)
		}
	}
	switch len(names) {
	case 0:
		return nil, fmt.Errorf("namespace %s has no accepted User with a Secret for ReplicaSet %s; create one, check them with kubectl get hwu -n %[1]s, or pass --command-config", namespace, key)
	case 1:
		return userCredentials(ctx, kube, rs, names[0])
	}
	return nil, Usagef("namespace %s has %d Users (%s); choose one with --user", namespace, len(names), strings.Join(names, ", "))
}
