package finalizers

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// This file keeps the removal of a whole cluster from reaching its bucket.
//
// Deleting a namespace deletes its Topics and Users while the brokers may still run. If their finalizers deleted topics,
// ACLs and credentials, the bucket would follow, and the backup would be lost just when it is needed.

// DepartureCause explains to a user why something is kept.
const DepartureCause = "its ReplicaSet or that namespace is being deleted, and the bucket must outlive them"

// DepartureBegun reports whether a ReplicaSet with a bucket, or its namespace, is being deleted. live must not be a cache: the
// caller may have seen the deletion of its own object first.
func DepartureBegun(ctx context.Context, live client.Reader, set *resolved.ReplicaSet) (bool, error) {
	if specs.Bucket(set) == nil {
		return false, nil
	}
	var latest hwv1alpha1.ReplicaSet
	if err := live.Get(ctx, set.Key(), &latest); client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("read ReplicaSet %s: %w", set.Name, err)
	}
	if latest.UID != set.UID || !latest.DeletionTimestamp.IsZero() {
		return true, nil
	}
	// A custom Role without this permission must not block every revocation.
	var namespace corev1.Namespace
	if err := live.Get(ctx, client.ObjectKey{Name: set.Namespace}, &namespace); client.IgnoreNotFound(err) != nil && !apierrors.IsForbidden(err) {
		return false, fmt.Errorf("read namespace %s: %w", set.Namespace, err)
	}
	return !namespace.DeletionTimestamp.IsZero(), nil
}
