package user

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/finalizers"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// observed is what one reconciliation knows about a principal.
type observed struct {
	principal string
	now       time.Time
	// derivations are the Reconciler's.
	derivations derivations
	// users starts with the User that manages the principal. deleted are the Users that are being deleted.
	users, deleted []*hwv1alpha1.User
	// denied are the tenants' Users that may not have the principal. They are in neither of the lists above.
	denied []denial
	// set is nil if the ReplicaSet is absent or being deleted, and connection also while the operator has not opened one.
	set        *resolved.ReplicaSet
	connection cluster.Connection
	state      cluster.State
	stored     stored
	// shared has, by namespace, the topics of others that its Users ask to read, and may.
	shared map[string][]string
	// outdated means that a request may have changed the principal since stored was read.
	outdated bool
	// retrying means that the API server or the cluster has not accepted a write that it may still accept.
	retrying bool
	// again is the delay before the next reconciliation, or 0 to wait for a change.
	again time.Duration
}

func (r *Reconciler) observe(ctx context.Context, request Request) (*observed, error) {
	users, err := caches.UsersOfPrincipal(ctx, r.client, request.ReplicaSet, request.Principal)
	if err != nil {
		return nil, err
	}
	o := &observed{principal: request.Principal, now: time.Now(), derivations: r.derivations}
	set := &hwv1alpha1.ReplicaSet{}
	switch err := r.client.Get(ctx, request.ReplicaSet, set, client.UnsafeDisableDeepCopy); {
	case client.IgnoreNotFound(err) != nil:
		return nil, fmt.Errorf("read ReplicaSet %s: %w", request.ReplicaSet, err)
	case err == nil && set.DeletionTimestamp.IsZero():
		o.set = omission.InForce(set)
		if connection, _, found := r.clusters.Lookup(request.ReplicaSet, set.UID); found {
			o.connection = connection
			o.readMetadata()
		}
	}
	if err := r.observeShared(ctx, o, users); err != nil {
		return nil, err
	}
	outranked := slices.ContainsFunc(users, func(u hwv1alpha1.User) bool { return !tenancy.IsTenant(&u) && u.DeletionTimestamp.IsZero() })
	for i := range users {
		u := &users[i]
		switch denied := o.deny(u, outranked); {
		case (denied.rejected.reason == "" || denied.restricts) && r.released(ctx, u):
			o.denied = append(o.denied, denial{user: u, rejected: reject(hwv1alpha1.ReasonOutsideGrant, "the namespace is being deleted")})
		case denied.rejected.reason != "":
			o.denied = append(o.denied, denied)
		case u.DeletionTimestamp.IsZero():
			o.users = append(o.users, u)
		default:
			o.deleted = append(o.deleted, u)
		}
	}
	slices.SortFunc(o.users, o.precedence)
	if o.state.AwaitsImport {
		o.recheckAfter(cluster.ImportRecheck)
	}
	if o.reachable() && len(o.predecessors()) > 0 { // Their access is about to end.
		departing, err := finalizers.DepartureBegun(ctx, r.live, o.set)
		if err != nil {
			return nil, err
		}
		if departing { // The same as once the cache shows the ReplicaSet's deletion.
			o.set = nil
			o.disconnect()
		}
	}
	return o, nil
}

func (o *observed) readMetadata() {
	if o.state = o.connection.State().AfterImport(o.set); o.state.Image != nil {
		o.stored = readStored(o.state.Image, o.principal)
	}
}

// disconnect makes the reconciliation continue as if the operator had no connection, so that it changes no access.
func (o *observed) disconnect() { o.connection, o.state, o.stored = nil, cluster.State{}, stored{} }

func (o *observed) reachable() bool {
	return o.state.Image != nil && o.state.Reach == cluster.Following
}

// knowsMetadata is false also while a restore still imports it.
func (o *observed) knowsMetadata() bool { return o.reachable() && !o.state.AwaitsImport }

// precedence orders Users by age. Timestamps have a resolution of 1 s, so a User that already manages the principal goes
// first in any case.
func (o *observed) precedence(a, b *hwv1alpha1.User) int {
	rank := func(u *hwv1alpha1.User) int {
		if o.stored.heldBy(u) || o.state.Image == nil && meta.IsStatusConditionTrue(u.Status.Conditions, hwv1alpha1.UserAccepted) {
			return 0
		}
		return 1
	}
	return cmp.Or(rank(a)-rank(b), a.CreationTimestamp.Compare(b.CreationTimestamp.Time), strings.Compare(a.Name, b.Name))
}

func (o *observed) recheckAfter(delay time.Duration) {
	if delay = max(delay, afterRace); o.again == 0 || delay < o.again {
		o.again = delay
	}
}
