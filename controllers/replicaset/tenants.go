package replicaset

import (
	"context"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// namespaceUIDs remembers the UIDs of the tenants' namespaces, which the operator may not list, and so cannot cache. A
// recreated namespace matters only once it has an object, so the creation of one discards the entry. A change of the spec
// discards all, with the history. It is safe for concurrent use, and the zero value is ready.
type namespaceUIDs struct {
	// reads maps a name to the function that returns its UID.
	reads sync.Map
}

// get returns "" for a namespace that does not exist, or that the operator may not read.
func (n *namespaceUIDs) get(ctx context.Context, live client.Reader, name string) (types.UID, error) {
	// The entry is added before it is filled, so a creation during the read discards it.
	read, _ := n.reads.LoadOrStore(name, sync.OnceValues(func() (types.UID, error) { return tenants.NamespaceUID(ctx, live, name) }))
	uid, err := read.(func() (types.UID, error))()
	if err != nil && !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) {
		n.reads.Delete(name)
		return "", err
	}
	return uid, nil
}

// bindTenants returns the next status.tenants, and reports the grants that have no effect.
func (r *Reconciler) bindTenants(ctx context.Context, api *kube.API, known *namespaceUIDs, snap observed.Snapshot) (_ []hwv1alpha1.TenantStatus, err error) {
	uids := map[string]types.UID{}
	for _, tenant := range tenancy.Tenants(snap.RS) {
		if uids[tenant.Namespace], err = known.get(ctx, r.Live, tenant.Namespace); err != nil {
			return nil, err
		}
	}
	bound := tenancy.Bind(snap.RS, volumes.RecordedTenants(snap), uids)
	for _, problem := range tenancy.Unconfirmed(snap.RS, bound) {
		api.Notes.Report(hwv1alpha1.ReasonOutsideGrant, "", "%s", problem)
	}
	for _, problem := range tenancy.Problems(snap.RS, r.WatchedNamespaces) {
		api.Notes.Skip("%s", problem)
	}
	return bound, nil
}

// onNewTenantObject has a tenant's namespace read again when one of its objects begins to reference the ReplicaSet.
func (r *Reconciler) onNewTenantObject() handler.EventHandler {
	check := func(object tenancy.Object, q queue) {
		if tenancy.IsTenant(object) && r.histories.forgetNamespace(object.ReplicaSetKey(), object.GetNamespace()) {
			r.enqueueRoutine(object.ReplicaSetKey(), q)
		}
	}
	return handler.Funcs{
		CreateFunc: func(_ context.Context, e event.CreateEvent, q queue) { check(e.Object.(tenancy.Object), q) },
		UpdateFunc: func(_ context.Context, e event.UpdateEvent, q queue) {
			before, after := e.ObjectOld.(tenancy.Object), e.ObjectNew.(tenancy.Object)
			if e.ObjectOld.GetUID() != e.ObjectNew.GetUID() || before.ReplicaSetKey() != after.ReplicaSetKey() {
				check(after, q)
			}
		},
	}
}
