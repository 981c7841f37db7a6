package nodeconfig

import (
	"context"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/indexes"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/kafka/login"
)

// userRoster returns a function that adds the login.Roster to the nodes' ConfigMap. The roster is there from before the
// first pod starts on metadata that may be out of date, until the operator has revoked the grants that have no User.
func userRoster(ctx context.Context, api *kube.API, snap observed.Snapshot) func(wanted, existing *corev1.ConfigMap) {
	read := sync.OnceValues(func() (login.Roster, error) { return readRoster(ctx, api.Client, snap.RS) })
	return func(wanted, existing *corev1.ConfigMap) {
		delete(wanted.Data, login.RosterFile)
		stored, present := existing.Data[login.RosterFile]
		outdated := mayStartOutdated(snap)
		if !present && !outdated {
			return
		}
		roster, err := read()
		if err != nil {
			log.FromContext(ctx).Info("failed to list the Users; the brokers keep their previous list", "error", err.Error())
			roster = login.ParseRoster(stored)
		}
		if outdated || !snap.Confirmed() || !roster.Covers(snap.State.Image) {
			wanted.Data[login.RosterFile] = roster.String()
			api.Notes.RecheckAfter(findings.ActivePoll) // Neither a new User nor a revocation triggers a reconciliation.
		}
	}
}

// mayStartOutdated reports whether brokers may be about to serve old credentials. Without any pod, the volumes may have
// been adopted, or replaced by an earlier copy.
func mayStartOutdated(snap observed.Snapshot) bool {
	authenticates := slices.ContainsFunc(snap.RS.EffectiveListeners(), func(l hwv1alpha1.Listener) bool { return len(l.Authentication) > 0 })
	cold := len(snap.Pods) == 0 && (snap.Formatted || specs.RestoreSource(snap.RS) != nil)
	return authenticates && (cold || snap.State.AfterImport(snap.RS).AwaitsImport)
}

func readRoster(ctx context.Context, cache client.Reader, rs *hwv1alpha1.ReplicaSet) (login.Roster, error) {
	users, err := indexes.UsersOf(ctx, cache, client.ObjectKeyFromObject(rs))
	roster := login.Roster{}
	for i := range users {
		u := &users[i]
		if _, granted := tenancy.For(rs, u.Namespace); granted && u.DeletionTimestamp.IsZero() {
			roster[string(u.UID)] = true
		}
	}
	return roster, err
}
