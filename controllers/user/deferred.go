package user

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// deferredPrefix, followed by a User's UID, is the key of a ReplicaSet's annotation. It records that the User was deleted
// while the cluster was unavailable. A User that is missing without it may yet be applied, as after a restore.
const deferredPrefix = "deleted-user.replication.highwater.dev/"

// maxDeferred keeps the annotations at about a third of the size that Kubernetes allows.
const maxDeferred = 1000

// deferredDeletions returns the UIDs in a ReplicaSet's annotations.
func deferredDeletions(set *resolved.ReplicaSet) map[types.UID]bool {
	uids := map[types.UID]bool{}
	for key := range set.Annotations {
		if uid, found := strings.CutPrefix(key, deferredPrefix); found {
			uids[types.UID(uid)] = true
		}
	}
	return uids
}

// +kubebuilder:rbac:groups=replication.highwater.dev,resources=hwreplicasets,verbs=get;patch

// deferDeletion records a deletion. A failure does not delay it, because the principal then only keeps its restrictions.
func (r *Reconciler) deferDeletion(ctx context.Context, set *resolved.ReplicaSet, u *hwv1alpha1.User) {
	if len(deferredDeletions(set)) >= maxDeferred {
		return
	}
	if err := r.annotate(ctx, set, map[string]*string{deferredPrefix + string(u.UID): new("")}); err != nil {
		log.FromContext(ctx).Info("failed to record the deletion of a User; its denials will stay", "user", u.Name, "error", err.Error())
	}
}

// wereDeleted reports whether the deletion of every holder is recorded. The cache may not show the last annotation yet.
func (r *Reconciler) wereDeleted(ctx context.Context, set *resolved.ReplicaSet, holders []holder) (bool, error) {
	var latest hwv1alpha1.ReplicaSet
	if err := r.live.Get(ctx, set.Key(), &latest); client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("read ReplicaSet %s: %w", set.Name, err)
	}
	deleted := deferredDeletions(omission.InForce(&latest))
	return !slices.ContainsFunc(holders, func(h holder) bool { return !deleted[h.uid] }), nil
}

// forgetDeletions removes the annotations of the Users that no longer have a grant, whichever principal they had. After a
// failure, the next reconciliation of any principal tries again.
func (r *Reconciler) forgetDeletions(ctx context.Context, o *observed) {
	if !o.reachable() {
		return
	}
	done := deferredDeletions(o.set)
	if len(done) == 0 {
		return
	}
	for grant := range access.LoginGrants(o.state.Image) {
		user, _ := grant.User()
		delete(done, types.UID(user.UID))
	}
	if len(done) == 0 {
		return
	}
	removed := map[string]*string{}
	for uid := range done {
		removed[deferredPrefix+string(uid)] = nil
	}
	if err := r.annotate(ctx, o.set, removed); err != nil {
		log.FromContext(ctx).Info("failed to remove the annotations of deleted Users", "error", err.Error())
	}
}

// annotate sets some annotations, and removes those that are nil. client.MergeFrom would remove all of them with the last
// that the cache shows.
func (r *Reconciler) annotate(ctx context.Context, set *resolved.ReplicaSet, annotations map[string]*string) error {
	patch, _ := json.Marshal(map[string]any{"metadata": map[string]any{"annotations": annotations}}) // Strings always encode.
	return r.client.Patch(ctx, set.DeepCopy().Object(), client.RawPatch(types.MergePatchType, patch))
}
