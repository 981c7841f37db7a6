package user

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// deletePatience bounds how long an unavailable cluster delays the removal of the finalizer, and how long a handover
// delays the revocation. Operator downtime does not count towards it.
const deletePatience = 30 * time.Second

// mayWait reports whether a deleted User is still within deletePatience.
func (r *Reconciler) mayWait(u *hwv1alpha1.User) bool {
	return min(time.Since(u.DeletionTimestamp.Time), time.Since(r.started())) < deletePatience
}

// removePredecessors ends the access of the Users that are being deleted or no longer exist. done is false while one of
// them keeps its finalizer.
func (r *Reconciler) removePredecessors(ctx context.Context, o *observed) (done bool, err error) {
	for _, u := range o.deleted {
		if done, err := r.finalize(ctx, o, u); err != nil || !done {
			return false, err
		}
	}
	return true, r.removeOrphan(ctx, o)
}

// finalize ends the access of a deleted User, and reports whether the finalizer is gone. If the cluster is unavailable,
// it leaves the revocation to removeOrphan. The garbage collector deletes the Secret.
func (r *Reconciler) finalize(ctx context.Context, o *observed, u *hwv1alpha1.User) (done bool, err error) {
	if !controllerutil.ContainsFinalizer(u, finalizer) {
		return true, nil
	}
	revoked := o.reachable()
	var events []report.Event
	switch {
	case revoked && o.stored.heldBy(u):
		events, revoked = o.revoke(ctx, "deleted User "+u.Name, planRevoke)
	case revoked && o.stored.restrictedFrom(u.Namespace) && len(o.restrictors()) == 0:
		events, revoked = o.revoke(ctx, "deleted User "+u.Name, func(have stored) plan { return planUnrestrict(have, u.Namespace) })
	}
	if !revoked && o.set != nil {
		if !o.set.Spec.Hibernate && r.mayWait(u) {
			o.recheckAfter(afterFailure)
			return false, nil
		}
		r.deferDeletion(ctx, o.set, u)
		events = []report.Event{{
			Reason: hwv1alpha1.EventRevocationDeferred, Warning: true,
			Message: fmt.Sprintf("ReplicaSet %s is unavailable; the operator ends the access of %s when it is back", o.set.Name, o.principal),
		}}
	}
	if err := r.events.Write(ctx, hwv1alpha1.KindUser, u, events...); err != nil {
		return false, err
	}
	return true, r.editFinalizers(ctx, u, controllerutil.RemoveFinalizer)
}

// removeOrphan ends the access of a principal that no successor has completely taken over from a User that no longer
// exists or is denied. The cache can lack a User, so the API server has to confirm that it is gone.
func (r *Reconciler) removeOrphan(ctx context.Context, o *observed) error {
	missing := o.predecessors()
	if !o.reachable() || o.outdated || len(missing) == 0 {
		return nil
	}
	subject := "absent or deleted User " + missing[0].String() // A restored cluster may never have had it.
	for _, h := range missing {
		namespace := cmp.Or(h.namespace, o.set.Namespace)
		_, granted := tenancy.For(o.set, namespace)
		rejected := !granted || slices.ContainsFunc(o.denied, func(d denial) bool { return d.user.UID == h.uid })
		if rejected {
			subject = "rejected User " + h.String()
			continue
		}
		u := &hwv1alpha1.User{}
		err := r.live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: h.name}, u)
		// The operator's Role is deleted with a tenant's namespace.
		if client.IgnoreNotFound(err) != nil && (h.namespace == "" || !apierrors.IsForbidden(err)) {
			return fmt.Errorf("read User %s: %w", h, err)
		}
		if u.UID == h.uid && u.DeletionTimestamp.IsZero() && requestFor(u) == (Request{o.set.Key(), o.principal}) {
			return nil // The watch delivers it.
		}
	}
	planner := planRevokeMissing
	if deleted, err := r.wereDeleted(ctx, o.set, missing); err != nil {
		return err
	} else if deleted {
		planner = planRevoke
	}
	events, _ := o.revoke(ctx, subject, planner)
	return r.events.Write(ctx, hwv1alpha1.KindReplicaSet, o.set.Object(), events...)
}

// revoke ends the access of the described User. It schedules a retry if it fails.
func (o *observed) revoke(ctx context.Context, subject string, planner func(stored) plan) (events []report.Event, ok bool) {
	key := o.stored.position
	sent, err := o.converge(ctx, "", planner)
	if err != nil {
		log.FromContext(ctx).Info("failed to end the access of a User; retrying", "user", subject, "error", err.Error())
		o.recheckAfter(afterFailure)
		return nil, false
	}
	return []report.Event{{
		Reason: hwv1alpha1.EventAccessRevoked, Key: key, Message: fmt.Sprintf("ended the access of the %s (%s): %s", subject, o.principal, sent),
	}}, true
}
