package user

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

var errTenantBusy = errors.New("another User of the tenant is being admitted")

// denial is a tenant's User that may not have its principal. It takes no part in the reconciliation of the principal, so
// any access that it has ends like that of a User that no longer exists.
type denial struct {
	user     *hwv1alpha1.User
	rejected rejection
	// restricts is set if only its spec keeps the User from the principal, so that its denials apply.
	restricts bool
}

// deny returns a denial with a reason if a User may not have the principal. outranked means that a User in the ReplicaSet's
// namespace has it.
func (o *observed) deny(u *hwv1alpha1.User, outranked bool) denial {
	d := denial{user: u}
	if !tenancy.IsTenant(u) {
		return d
	}
	grant, found := o.grantOf(u.Namespace)
	if !found {
		d.rejected = reject(hwv1alpha1.ReasonReplicaSetNotFound, "%s", tenancy.NotFound(u))
		return d
	}
	err := grant.CheckPrincipal(u)
	// A User that has access keeps the part that is within the grant, and a deleted one takes its denials with it.
	if err == nil && !o.stored.heldBy(u) && u.DeletionTimestamp.IsZero() {
		_, err = o.confine(u, grant)
		d.restricts = err != nil && !outranked && !grant.Overlaps() && salvage.Problem(u) == nil
	}
	switch {
	case err != nil:
		d.rejected = reject(hwv1alpha1.ReasonOutsideGrant, "%v", err)
	case outranked:
		d.rejected = reject(hwv1alpha1.ReasonAlreadyClaimed,
			"a User in the ReplicaSet's namespace manages the principal %s; this one takes over when the administrator deletes that", o.principal)
	}
	return d
}

// confine returns the part of a User that is within the grant. While the principal's ACLs are unknown, nothing is
// applied, and any Deny may be an existing one.
func (o *observed) confine(u *hwv1alpha1.User, grant tenancy.Grant) (_ *hwv1alpha1.User, violation error) {
	if o.state.Image == nil || o.state.AwaitsImport {
		return grant.Confine(u, u.Spec.ACLs)
	}
	return grant.Confine(u, specOf(o.stored.denies))
}

// released reports whether a tenant's namespace is being deleted along with the operator's Role in it. The client's Get
// then hides the User, which must not get its finalizer back.
func (r *Reconciler) released(ctx context.Context, u *hwv1alpha1.User) bool {
	return tenancy.IsTenant(u) && apierrors.IsNotFound(r.client.Get(ctx, client.ObjectKeyFromObject(u), &hwv1alpha1.User{}, client.UnsafeDisableDeepCopy))
}

// reportDenials writes the status of the denied Users, and leaves a finalizer only on those whose denials end with them. It
// returns no error, whose backoff would delay the User that has the principal.
func (r *Reconciler) reportDenials(ctx context.Context, o *observed) {
	for _, d := range o.denied {
		var err error
		switch u, has := d.user, controllerutil.ContainsFinalizer(d.user, finalizer); {
		case r.statuses.Behind(u):
			o.recheckAfter(afterRace)
		case has && !d.restricts: // The watch delivers the change.
			err = r.editFinalizers(ctx, u, controllerutil.RemoveFinalizer)
		case !has && d.restricts && o.stored.restrictedFrom(u.Namespace):
			err = r.editFinalizers(ctx, u, controllerutil.AddFinalizer)
			o.recheckAfter(afterRace)
		case u.DeletionTimestamp.IsZero():
			err = r.writeStatus(ctx, o, u, unchanged(u, d.rejected))
		}
		if lostRace(err) {
			o.recheckAfter(afterRace)
		} else if err != nil {
			log.FromContext(ctx).Info("failed to update a rejected User; retrying", "user", client.ObjectKeyFromObject(d.user).String(), "error", err.Error())
			o.recheckAfter(afterRejection)
		}
	}
}

// admit decides whether a tenant's User that has no access may get it. The caller holds the tenant's lock until the
// metadata shows the result. u is confined to the grant.
func (r *Reconciler) admit(ctx context.Context, o *observed, u *hwv1alpha1.User, grant tenancy.Grant) (rejection, error) {
	if o.readMetadata(); !o.reachable() {
		return rejection{}, errTenantBusy
	}
	if granted, err := tenants.InGrantedNamespace(ctx, r.live, u, o.set); err != nil || !granted {
		o.recheckAfter(afterFailure)
		return reject(hwv1alpha1.ReasonPending, "waiting for ReplicaSet %s to identify this namespace", u.ReplicaSetKey()), err
	}
	// A predecessor in the same namespace is being renamed: it has used the limit, and written the ACLs.
	if !o.stored.heldIn(u.Namespace) {
		if err := o.stored.checkKeptBy(u); err != nil {
			return reject(hwv1alpha1.ReasonOutsideGrant, "%v; list it in the spec, or have the ReplicaSet's administrator delete it", err), nil
		}
		if err := grant.CheckUserCount(countPrincipals(o.state.Image, u.Namespace)); err != nil {
			o.recheckAfter(afterRejection)
			return reject(hwv1alpha1.ReasonOutsideGrant, "%v", err), nil
		}
	}
	var pods corev1.PodList
	if err := r.client.List(ctx, &pods, client.InNamespace(o.set.Namespace), client.MatchingLabels(specs.AllNodesSelector(o.set))); err != nil {
		return rejection{}, fmt.Errorf("list the pods of ReplicaSet %s: %w", o.set.Name, err)
	}
	if slices.ContainsFunc(pods.Items, func(pod corev1.Pod) bool { return specs.IsOwner(o.set, &pod) && !specs.Restricts(&pod, o.principal) }) {
		o.recheckAfter(afterRejection)
		return reject(hwv1alpha1.ReasonPending, "waiting for the ReplicaSet's rolling update, after which all nodes enforce ACLs"), nil
	}
	return rejection{}, nil
}

// heldIn reports whether a User in a tenant's namespace holds the principal.
func (s stored) heldIn(namespace string) bool {
	return slices.ContainsFunc(s.holders, func(h holder) bool { return h.namespace == namespace })
}

// checkKeptBy describes a stored ACL that u would remove, or a quota that it would raise. A tenant takes over no such principal:
// it would delete an administrator's ACLs, and could use them until then. Removing a Deny can expose an Allow for User:*.
func (s stored) checkKeptBy(u *hwv1alpha1.User) error {
	held, _ := heldACLs(s, u.Spec.ACLs)
	foreign := without(s.denies, s.restrictions(u.Namespace))
	unlisted := slices.Concat(without(s.allows, rulesOf(holderOf(u), u.Spec.ACLs).allows), without(foreign, rulesOf(holderOf(u), held).denies))
	if len(unlisted) > 0 {
		e := unlisted[0].entry(u.Principal())
		return fmt.Errorf("this User would remove the existing ACL %s from host %s", access.ACLSummary(&e), e.Host)
	}
	quotas := quotasOf(u.Spec.Quotas)
	for _, key := range slices.Sorted(maps.Keys(s.quotas)) {
		if wanted, set := quotas[key]; !set || wanted > s.quotas[key] {
			return fmt.Errorf("this User would remove or raise the existing quota %s=%.10g of %s", key, s.quotas[key], u.Principal())
		}
	}
	return nil
}

// countPrincipals counts the principals that the Users of a tenant hold.
func countPrincipals(image *metadata.Image, namespace string) int {
	principals := sets.New[string]()
	for grant := range access.LoginGrants(image) {
		if h, ours := parseHolder(grant); ours && h.namespace == namespace {
			principals.Insert(grant.Principal)
		}
	}
	return len(principals)
}
