package user

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// finalizer keeps a deleted User until its access has ended.
const finalizer = "replication.highwater.dev/user"

// Delays before the next reconciliation, unless a watch triggers it earlier.
const (
	afterRace      = 50 * time.Millisecond
	afterFailure   = 2 * time.Second
	afterRejection = 10 * time.Second
)

// Request identifies a principal of a ReplicaSet.
type Request struct {
	ReplicaSet types.NamespacedName
	Principal  string
}

func requestFor(u *hwv1alpha1.User) Request {
	return Request{u.ReplicaSetKey(), u.Principal()}
}

// Reconciler reconciles Users. Create it with New.
type Reconciler struct {
	// client reads from the cache, and live from the API server.
	client   client.Client
	live     client.Reader
	events   *report.Events
	statuses *report.Statuses
	clusters *cluster.Registry
	// image is the operator's default image for nodes.
	image string
	// controller is set by SetUp.
	controller controller.TypedController[Request]

	sources     *passwordSources
	derivations derivations
	handovers   handovers
	tenantLocks tenants.Locks
	// listenerCAs holds the ca.crt of the listeners' own certificates, by Secret.
	listenerCAs *cache.Expiring
	// started returns the time of the first reconciliation.
	started func() time.Time
}

// New returns a Reconciler that reads and writes through mgr.
func New(mgr ctrl.Manager, clusters *cluster.Registry, events *report.Events, statuses *report.Statuses, image string) *Reconciler {
	return &Reconciler{
		client: mgr.GetClient(), live: mgr.GetAPIReader(), clusters: clusters, image: image,
		events: events, statuses: statuses,
		derivations: newDerivations(), listenerCAs: cache.NewExpiring(), started: sync.OnceValue(time.Now),
	}
}

// +kubebuilder:rbac:groups=replication.highwater.dev,resources=hwusers,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=hwusers/status,verbs=patch
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=hwusers/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch;create;update;delete

// Reconcile reconciles one principal and the Users that have it.
func (r *Reconciler) Reconcile(ctx context.Context, request Request) (ctrl.Result, error) {
	r.started()
	o, err := r.observe(ctx, request)
	if err == nil {
		err = r.reconcile(ctx, request, o)
		narrowErr := r.narrow(ctx, o)
		if !lostRace(err) { // Otherwise the User may not be rejected at all.
			narrowErr = errors.Join(narrowErr, r.restrict(ctx, o))
		}
		r.reportDenials(ctx, o)
		r.forgetDeletions(ctx, o)
		if narrowErr != nil || err != nil && o.outdated { // The backoff after an error could leave access in force for minutes.
			log.FromContext(ctx).Info("failed to apply a User; retrying", "error", errors.Join(err, narrowErr).Error())
			return ctrl.Result{RequeueAfter: afterFailure}, nil
		}
	}
	switch {
	case lostRace(err):
		return ctrl.Result{RequeueAfter: afterRace}, nil
	case err != nil:
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: o.again}, nil
}

// reconcile ends the access of the predecessors before it applies the Users, so that no failure of a successor delays the
// revocation. Only during a handover does the successor go first, which leaves the access that they share uninterrupted.
func (r *Reconciler) reconcile(ctx context.Context, request Request, o *observed) error {
	handover := r.handovers.inProgress(request, o)
	if !handover {
		if done, err := r.removePredecessors(ctx, o); err != nil || !done {
			return err
		}
	}
	if slices.ContainsFunc(o.users, func(u *hwv1alpha1.User) bool { return r.statuses.Behind(u) }) {
		o.recheckAfter(afterRace)
		return nil
	}
	err := r.reconcileUsers(ctx, o)
	switch {
	case !handover, lostRace(err):
		return err
	case err != nil, o.outdated, o.retrying:
		// The backoff after an error could delay the revocation far beyond deletePatience.
		log.FromContext(ctx).Info("failed to hand the principal over; retrying", "error", err)
		o.recheckAfter(afterFailure)
		return nil
	}
	// The successor has taken over, which leaves nothing to revoke, or it was rejected.
	_, err = r.removePredecessors(ctx, o)
	return err
}

func lostRace(err error) bool {
	return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || errors.Is(err, errTenantBusy)
}

// reconcileUsers applies the User that manages the principal, and writes the status of all that have it.
func (r *Reconciler) reconcileUsers(ctx context.Context, o *observed) error {
	var errs []error
	for i, u := range o.users {
		var result outcome
		var err error
		switch problem := salvage.Problem(u); {
		case o.set == nil:
			result = unchanged(u, reject(hwv1alpha1.ReasonReplicaSetNotFound, "ReplicaSet %s does not exist in this namespace or is being deleted", u.Spec.ReplicaSetRef.Name))
		case i > 0:
			result.rejected = reject(hwv1alpha1.ReasonAlreadyClaimed, "User %s manages the principal %s; delete this User, or that one to hand the principal over", o.users[0].Name, o.principal)
		case problem != nil:
			result = unchanged(u, reject(hwv1alpha1.ReasonInvalidSpec, "%v", problem))
		default:
			result, err = r.manage(ctx, o, u)
		}
		if err == nil {
			err = r.writeStatus(ctx, o, u, result)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// manage writes the Secret of the User that manages the principal, and then makes the cluster match it.
func (r *Reconciler) manage(ctx context.Context, o *observed, u *hwv1alpha1.User) (result outcome, err error) {
	if !controllerutil.ContainsFinalizer(u, finalizer) {
		if err := r.editFinalizers(ctx, u, controllerutil.AddFinalizer); err != nil {
			return result, err
		}
	}
	grant, _ := o.grantOf(u.Namespace)
	confined, violation := o.confine(u, grant)
	if tenancy.IsTenant(u) && o.reachable() && !o.stored.heldBy(u) {
		unlock := r.tenantLocks.TryLock(u)
		if unlock == nil {
			return result, errTenantBusy
		}
		defer unlock()
		if rejected, err := r.admit(ctx, o, confined, grant); err != nil || rejected.reason != "" {
			return unchanged(u, rejected), err
		}
	}
	// Ineffective ACLs stall every User. One that has access keeps it, also if it is renamed, and any other gets none.
	ineffective := o.checkACLsApply(u)
	if ineffective != nil && o.reachable() && !o.stored.heldBy(u) && !slices.ContainsFunc(o.deleted, o.stored.heldBy) {
		return unchanged(u, reject(hwv1alpha1.ReasonRefused, "%v", ineffective)), nil
	}
	// Only the metadata can confirm a new User's claim, but an existing Secret is kept current without it.
	if u.SecretName() != "" && (o.reachable() || u.Status.SecretName != "") {
		if result, err = r.reconcileSecret(ctx, o, u); err != nil {
			return result, err
		}
	}
	if violation != nil {
		result.rejected = reject(hwv1alpha1.ReasonOutsideGrant, "%v", violation)
	}
	if o.state.AwaitsImport {
		result.pending = o.state.UnreadText()
		return result, nil
	}
	if !o.reachable() {
		result.unreachable = true
		return result, nil
	}
	want := resolveAccess(o.stored, u, grant)
	result.rejected, result.held, result.ineffective = cmp.Or(want.rejected, result.rejected), want.held, ineffective
	// The groups go first, because a queue's first fetch fixes where it starts. A failure must not delay a revocation.
	groupRejected, err := r.applyGroups(ctx, o, u, grant, &result)
	result.rejected = cmp.Or(result.rejected, groupRejected)
	groupsWait := len(u.Spec.Groups) > 0 && (err != nil || groupRejected.reason != "")
	if err != nil {
		log.FromContext(ctx).Info("failed to configure the groups of a User; retrying", "user", u.Name, "error", err.Error())
		result.pending = "the cluster has not confirmed the configs of the groups; if this lasts, check the operator's log"
		if o.recheckAfter(afterFailure); !o.reachable() || !o.stored.heldBy(u) {
			o.retrying = true
			return result, nil
		}
	}
	// A problem with the credentials must not keep a permission from being withdrawn. It does keep a User from taking
	// over the principal, or from completing that, because its present credentials would gain the User's permissions.
	before := o.stored
	if result.rejected.reason != "" && (!before.heldBy(u) || len(o.predecessors()) > 0) {
		return result, nil
	}
	verify := r.derivations.verifier(result.password)
	sent, err := o.converge(ctx, result.password, func(have stored) plan {
		steps := planApply(have, want, verify)
		if groupsWait {
			steps = steps.withoutGroupAccess(have.allows)
		}
		return append(planOverlap(have, o.now, result.overlapLength, result.endedOverlap), steps...)
	})
	result.events = append(result.events, accessEvents(u, before, sent)...)
	var refused *cluster.RefusedError
	switch {
	case errors.As(err, &refused):
		result.rejected = reject(hwv1alpha1.ReasonRefused, "%v", refused)
		o.recheckAfter(afterRejection)
	case err != nil:
		log.FromContext(ctx).Info("failed to apply a User; retrying", "user", u.Name, "error", err.Error())
		result.pending = "the cluster has not confirmed the change; if this lasts, check the operator's log and that the nodes' image supports Users"
		o.recheckAfter(afterFailure)
	case verify != nil || u.Spec.Authentication.Type != hwv1alpha1.UserPassword: // An unchecked password may be an old one.
		result.digest = access.Digest(o.state.Image, o.principal)
	}
	return result, nil
}

func (r *Reconciler) writeStatus(ctx context.Context, o *observed, u *hwv1alpha1.User, result outcome) error {
	u.Status.Conditions = report.OwnConditions(hwv1alpha1.KindUser, u.Status.Conditions)
	now := time.Now().Truncate(time.Second)
	next := status(u, result, metav1.NewTime(now))
	next.OldPassword = o.oldPassword(u)
	if tenancy.IsTenant(u) && next.SecretName != "" && o.set != nil {
		next.RelayImage = cmp.Or(o.set.Spec.Image, r.image) // The cluster's registry has the nodes' image, and its policies admit it.
	}
	if after := report.StallRecheck(next.Conditions, now); after > 0 {
		o.recheckAfter(after)
	}
	if err := r.events.Write(ctx, hwv1alpha1.KindUser, u, append(result.events, statusEvents(u, &next)...)...); err != nil {
		return err
	}
	if equality.Semantic.DeepEqual(u.Status, next) {
		return nil
	}
	return r.statuses.Apply(ctx, u, &next)
}

// editFinalizers updates u in place.
func (r *Reconciler) editFinalizers(ctx context.Context, u *hwv1alpha1.User, edit func(client.Object, string) bool) error {
	before := u.DeepCopy()
	edit(u, finalizer)
	err := r.client.Patch(ctx, u, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	if apierrors.IsNotFound(err) {
		return apierrors.NewConflict(hwv1alpha1.GroupVersion.WithResource("hwusers").GroupResource(), u.Name, err)
	}
	return err
}
