package plan

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/internal/cli/forecast"
)

// checkDisplacedUsers adds the tenants' Users that lose their access to a change of their ReplicaSet, or of a User in its
// namespace. It adds an assumption for each that it may not read.
func checkDisplacedUsers(ctx context.Context, kube client.Reader, outcomes []outcome, report *ChangeReport) error {
	var keys []client.ObjectKey
	sets, users := map[client.ObjectKey]*resolved.ReplicaSet{}, map[client.ObjectKey][]*hwv1alpha1.User{}
	for _, o := range outcomes {
		var key client.ObjectKey
		switch object := o.after.(type) {
		case *hwv1alpha1.ReplicaSet:
			key = client.ObjectKeyFromObject(object)
			sets[key] = omission.InForce(object)
		case *hwv1alpha1.User:
			if tenancy.IsTenant(object) {
				continue
			}
			key = object.ReplicaSetKey()
			users[key] = append(users[key], object)
		default:
			continue
		}
		if !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	for _, key := range keys {
		before, unread, err := readAccess(ctx, kube, key)
		if err != nil {
			return err
		}
		for _, what := range unread {
			report.merge(forecast.UnreadUsers(key, what))
		}
		if before.ReplicaSet == nil {
			continue
		}
		// A User's principal is immutable, so its stored version does not matter.
		after := forecast.Access{ReplicaSet: before.ReplicaSet, Users: slices.Concat(before.Users, users[key])}
		if applied := sets[key]; applied != nil {
			after.ReplicaSet = applied
		}
		report.Losses = append(report.Losses, forecast.Displaced(before, after)...)
	}
	return nil
}

// readAccess returns a stored ReplicaSet and, if it has tenants with Users, all its Users. The ReplicaSet is nil if it does
// not exist or is among unread, which names what the caller may not read.
func readAccess(ctx context.Context, kube client.Reader, key client.ObjectKey) (access forecast.Access, unread []string, err error) {
	set := &hwv1alpha1.ReplicaSet{}
	switch err := kube.Get(ctx, key, set); {
	case apierrors.IsForbidden(err):
		return access, []string{"ReplicaSet " + key.String()}, nil
	case apierrors.IsNotFound(err):
		return access, nil, nil
	case err != nil:
		return access, nil, fmt.Errorf("read ReplicaSet %s: %w", key, err)
	}
	access.ReplicaSet = omission.InForce(set)
	var namespaces []string
	for _, tenant := range tenancy.Tenants(access.ReplicaSet) {
		if tenant.Users != nil {
			namespaces = append(namespaces, tenant.Namespace)
		}
	}
	if len(namespaces) == 0 {
		return access, nil, nil
	}
	for _, namespace := range append(namespaces, key.Namespace) {
		found, err := listObjects(ctx, kube, &hwv1alpha1.UserList{}, client.InNamespace(namespace))
		if apierrors.IsForbidden(err) {
			unread = append(unread, "the Users of namespace "+namespace)
		} else if err != nil {
			return access, nil, fmt.Errorf("list the Users of namespace %s: %w", namespace, err)
		}
		for _, object := range found {
			if u := object.(*hwv1alpha1.User); u.ReplicaSetKey() == key {
				access.Users = append(access.Users, u)
			}
		}
	}
	return access, unread, nil
}
