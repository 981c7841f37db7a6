package caches

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

const (
	principalField      = "principal"
	passwordSourceField = "passwordSource"
	topicReadField      = "topicRead"
	groupField          = "group"
	controllerField     = "controller"
)

// AnyPasswordSource selects the Users that have a passwordSecretRef.
const AnyPasswordSource = "*"

// AddUserIndexes registers the indexes of Users and their Secrets. It is called once the User CRD is installed.
func AddUserIndexes(ctx context.Context, indexer client.FieldIndexer) error {
	for field, values := range map[string]func(*hwv1alpha1.User) []string{
		replicaSetField: func(u *hwv1alpha1.User) []string { return []string{u.ReplicaSetKey().String()} },
		principalField:  func(u *hwv1alpha1.User) []string { return []string{u.ReplicaSetKey().String() + "/" + u.Principal()} },
		topicReadField:  func(u *hwv1alpha1.User) []string { return withinReplicaSet(u, tenancy.TopicsRead(u)) },
		groupField: func(u *hwv1alpha1.User) []string {
			names := slices.Clone(u.Status.Groups)
			for _, group := range u.Spec.Groups {
				names = append(names, group.Name)
			}
			return withinReplicaSet(u, names)
		},
		passwordSourceField: func(u *hwv1alpha1.User) []string {
			if ref := u.Spec.Authentication.PasswordSecretRef; ref != nil {
				return []string{string(ref.Name), AnyPasswordSource}
			}
			return nil
		},
	} {
		if err := indexer.IndexField(ctx, &hwv1alpha1.User{}, field, func(o client.Object) []string { return values(o.(*hwv1alpha1.User)) }); err != nil {
			return fmt.Errorf("index Users by %s: %w", field, err)
		}
	}
	err := indexer.IndexField(ctx, &corev1.Secret{}, controllerField, func(o client.Object) []string {
		if owner := metav1.GetControllerOfNoCopy(o); owner != nil {
			return []string{string(owner.UID)}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("index Secrets by controller: %w", err)
	}
	return nil
}

// withinReplicaSet turns names into index values that are unique among ReplicaSets.
func withinReplicaSet(u *hwv1alpha1.User, names []string) (values []string) {
	for _, name := range names {
		values = append(values, u.ReplicaSetKey().String()+"/"+name)
	}
	return values
}

// UsersOf lists the Users of all namespaces that reference a ReplicaSet. Do not modify the results.
func UsersOf(ctx context.Context, cache client.Reader, replicaSet types.NamespacedName) ([]hwv1alpha1.User, error) {
	return listUsers(ctx, cache, metav1.NamespaceAll, replicaSetField, replicaSet.String(), client.UnsafeDisableDeepCopy)
}

// UsersOfPrincipal lists the Users of all namespaces that reference a ReplicaSet and have a principal.
func UsersOfPrincipal(ctx context.Context, cache client.Reader, replicaSet types.NamespacedName, principal string) ([]hwv1alpha1.User, error) {
	return listUsers(ctx, cache, metav1.NamespaceAll, principalField, replicaSet.String()+"/"+principal)
}

// UsersReading lists the tenants' Users that ask to read a Kafka topic by its name. Do not modify the results.
func UsersReading(ctx context.Context, cache client.Reader, replicaSet types.NamespacedName, topic string) ([]hwv1alpha1.User, error) {
	return listUsers(ctx, cache, metav1.NamespaceAll, topicReadField, replicaSet.String()+"/"+topic, client.UnsafeDisableDeepCopy)
}

// UsersOfGroup lists the Users whose spec or status has a group. Do not modify the results.
func UsersOfGroup(ctx context.Context, cache client.Reader, replicaSet types.NamespacedName, group string) ([]hwv1alpha1.User, error) {
	return listUsers(ctx, cache, metav1.NamespaceAll, groupField, replicaSet.String()+"/"+group, client.UnsafeDisableDeepCopy)
}

// UsersOfPasswordSource lists the Users whose passwordSecretRef names a Secret. Do not modify the results.
func UsersOfPasswordSource(ctx context.Context, cache client.Reader, secret types.NamespacedName, options ...client.ListOption) ([]hwv1alpha1.User, error) {
	return listUsers(ctx, cache, secret.Namespace, passwordSourceField, secret.Name, append(options, client.UnsafeDisableDeepCopy)...)
}

func listUsers(ctx context.Context, cache client.Reader, namespace, field, value string, options ...client.ListOption) ([]hwv1alpha1.User, error) {
	var list hwv1alpha1.UserList
	if err := cache.List(ctx, &list, append(options, client.InNamespace(namespace), client.MatchingFields{field: value})...); err != nil {
		return nil, fmt.Errorf("list the Users with %s %s: %w", field, value, err)
	}
	return list.Items, nil
}

// SecretsOf lists the cached Secrets that a User controls.
func SecretsOf(ctx context.Context, cache client.Reader, u *hwv1alpha1.User) ([]corev1.Secret, error) {
	var list corev1.SecretList
	if err := cache.List(ctx, &list, client.InNamespace(u.Namespace), client.MatchingFields{controllerField: string(u.UID)}); err != nil {
		return nil, fmt.Errorf("list the Secrets of User %s: %w", u.Name, err)
	}
	return list.Items, nil
}
