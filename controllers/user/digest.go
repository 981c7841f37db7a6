package user

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// accessDigest returns the next status.accessDigest. The previous one holds while nothing waits to be applied, and while a
// running cluster keeps that access in place of a rejected spec.
func accessDigest(u *hwv1alpha1.User, result outcome) string {
	waiting := result.unreachable || result.pending != "" || result.rejected.reason == hwv1alpha1.ReasonReplicaSetNotFound
	switch {
	case result.digest != "":
		return result.digest
	case result.rejected.reason == hwv1alpha1.ReasonOutsideGrant, waiting && !u.Observed():
		return access.Unknown
	}
	return u.Status.AccessDigest
}

// withdrawDigest must precede the write of a new password to the Secret, after which no reconciliation can tell that the
// digest is of the old one. It updates u in place.
func (r *Reconciler) withdrawDigest(ctx context.Context, u *hwv1alpha1.User) error {
	if u.Status.AccessDigest == access.Unknown {
		return nil
	}
	before := u.DeepCopy()
	u.Status.AccessDigest = access.Unknown
	patch := client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
	return r.client.Status().Patch(ctx, u, patch, client.FieldOwner(report.FieldOwner))
}
