package nodeconfig

import (
	"context"
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// userRoster returns a function that adds the access.Roster to the nodes' ConfigMap. The roster is there from before the
// first pod starts on metadata that may be out of date, until the operator has brought every grant's access up to date.
func userRoster(ctx context.Context, api *kube.API, snap observed.Snapshot) func(wanted, existing *corev1.ConfigMap) {
	read := sync.OnceValues(func() (access.Roster, error) { return readRoster(ctx, api.Client, snap.RS) })
	return func(wanted, existing *corev1.ConfigMap) {
		delete(wanted.Data, access.RosterFile)
		stored, present := existing.Data[access.RosterFile]
		outdated := mayStartOutdated(snap)
		if !present && !outdated {
			return
		}
		roster, err := read()
		roster, previous := maps.Clone(roster), access.ParseRoster(stored)
		if outdated { // What was confirmed before does not hold for this metadata.
			maps.DeleteFunc(previous, func(_, digest string) bool { return digest == access.Current })
		}
		if err != nil {
			log.FromContext(ctx).Info("failed to list the Users; the brokers keep their previous list", "error", err.Error())
			roster = previous
		}
		for uid := range roster {
			if previous[uid] == access.Current {
				roster[uid] = access.Current
			}
		}
		if !outdated && snap.Confirmed() {
			if roster.Covers(snap.State.Image) {
				return
			}
			roster.Confirm(snap.State.Image)
		}
		wanted.Data[access.RosterFile] = roster.String()
		api.Notes.RecheckAfter(findings.ActivePoll) // Neither a change of a User nor a revocation triggers a reconciliation.
	}
}

// mayStartOutdated reports whether brokers may be about to serve old credentials. Without any pod, the volumes may have
// been adopted, or replaced by an earlier copy.
func mayStartOutdated(snap observed.Snapshot) bool {
	authenticates := slices.ContainsFunc(snap.RS.EffectiveListeners(), func(l hwv1alpha1.Listener) bool { return len(l.Authentication) > 0 })
	cold := len(snap.Pods) == 0 && (snap.Formatted || specs.RestoreSource(snap.RS) != nil)
	return authenticates && (cold || snap.State.AfterImport(snap.RS).AwaitsImport)
}

func readRoster(ctx context.Context, cache client.Reader, rs *resolved.ReplicaSet) (access.Roster, error) {
	users, err := caches.UsersOf(ctx, cache, rs.Key())
	roster := access.Roster{}
	for i := range users {
		u := &users[i]
		if _, granted := tenancy.For(rs, u.Namespace); granted && u.DeletionTimestamp.IsZero() {
			roster[string(u.UID)] = expectedAccess(u)
		}
	}
	return roster, err
}

// expectedAccess distrusts a status from before the last change of the spec, or from while the User had no ReplicaSet:
// its password was not kept current then.
func expectedAccess(u *hwv1alpha1.User) string {
	accepted := meta.FindStatusCondition(u.Status.Conditions, hwv1alpha1.UserAccepted)
	if !u.Observed() || accepted == nil || accepted.Reason == hwv1alpha1.ReasonReplicaSetNotFound {
		return access.Unknown
	}
	return u.Status.AccessDigest
}
