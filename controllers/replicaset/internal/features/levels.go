package features

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/release"
)

// change is a feature level that the spec or a default requests and the cluster does not have.
type change struct {
	feature  string
	from, to int16
	// needs is the release that every node must run, or 0 for any.
	needs release.Version
	// field names what requests the level.
	field string
	// byDefault is set if the spec does not request the level, so that a delay is no cause for a warning.
	byDefault bool
}

func pendingChanges(snap observed.Snapshot, releases Releases) (pending []change) {
	for _, f := range release.Optional() {
		c := change{feature: f.Feature, from: snap.FeatureLevel(f), field: f.Field}
		to, requested := clusterconfig.RequestedLevel(snap.RS, f)
		if f == release.Queues && snap.Queues().Pending && snap.KnowsFeatures() {
			to, requested, c.byDefault, c.field = f.Level, true, true, "the default of spec.queues"
		}
		c.to = to
		if c.to > c.from {
			c.needs = max(f.Since, release.Previous)
		}
		if requested && (c.to > c.from || c.to < c.from && f.Lowerable) {
			pending = append(pending, c)
		}
	}
	if c, due := finalization(snap, releases); due {
		pending = append(pending, c)
	}
	return pending
}

// Settle brings the features to their levels, and reports the fields that depend on them and are not in force. outdated
// lists the nodes that a rolling update has yet to restart. Only errors from the API server are returned.
func Settle(ctx context.Context, api *kube.API, snap observed.Snapshot, releases Releases, outdated []int32) error {
	reportIneffective(api.Notes, snap)
	if format := Format(snap, releases); format != nil && format.FinalizesAt != nil && snap.Now.Before(format.FinalizesAt.Time) {
		api.Notes.RecheckAfter(format.FinalizesAt.Sub(snap.Now))
	}
	// The pods that replace the outdated ones may run an earlier release. The rolling update is reported meanwhile.
	rolling := len(outdated) > 0 || snap.RS.Status.Rollout != nil
	for _, c := range pendingChanges(snap, releases) {
		if rolling && c.to > c.from {
			continue
		}
		if err := c.apply(ctx, api, snap, releases); err != nil {
			return err
		}
	}
	return nil
}

// reportIneffective reports the fields that no change of a level can bring into force.
func reportIneffective(notes *findings.Log, snap observed.Snapshot) {
	_, requested := clusterconfig.RequestedLevel(snap.RS, release.Transactions)
	if t := snap.Transactions(); t != nil && !t.Enabled && !requested && clusterconfig.Transactions(snap.RS) != (hwv1alpha1.TransactionsSpec{}) {
		notes.Skip("the limits of transactions have no effect, because transactions are not enabled; set spec.transactions.version to 2, or remove them")
	}
	switch want, current := release.Version(snap.RS.Spec.FormatVersion), snap.FormatVersion(); {
	case want > release.Current:
		notes.Skip("spec.formatVersion is %d, but this operator supports at most %d; upgrade the operator, or lower the field", want, release.Current)
	case want != 0 && want < current:
		notes.Skip("spec.formatVersion is %d, but the upgrade to %d is finalized and cannot be reverted; raise or remove the field", want, current)
	}
}

func (c change) apply(ctx context.Context, api *kube.API, snap observed.Snapshot, releases Releases) error {
	if snap.Transactions() == nil { // The levels of a new cluster are not known, so a warning would be premature.
		api.Notes.Report(hwv1alpha1.ReasonSpecNotApplied, "", "%s waits for the cluster's metadata", c.field)
		return nil
	}
	why := c.obstacle(snap, releases)
	if why == "" {
		if err := api.CheckCurrent(ctx); err != nil { // The change prevents a rollback, or stops consumers.
			return err
		}
		err := c.send(ctx, snap)
		if err == nil {
			log.FromContext(ctx).Info("changed "+c.feature, "from", c.from, "to", c.to)
			// The ReplicaSet must not settle before its status has the new level.
			api.Notes.Report(hwv1alpha1.ReasonSpecNotApplied, "", "setting %s to %d", c.feature, c.to)
			api.Notes.RecheckAfter(findings.ActivePoll)
			return nil
		}
		why = findings.ErrorText(err)
	}
	if c.byDefault {
		api.Notes.Report(hwv1alpha1.ReasonSpecNotApplied, "", "%s is not in force yet: %s", c.field, why)
	} else {
		api.Notes.Skip("%s is not in force yet: %s", c.field, why)
	}
	api.Notes.RecheckAfter(findings.BlockedPoll)
	return nil
}

func (c change) send(ctx context.Context, snap observed.Snapshot) error {
	if c.to == 0 {
		return snap.Features.DisableFeature(ctx, c.feature)
	}
	return snap.Features.UpgradeFeature(ctx, c.feature, c.to)
}

// obstacle explains why the level cannot change now, or returns "". The controller checks only itself and the brokers.
func (c change) obstacle(snap observed.Snapshot, releases Releases) string {
	if old := releases.Before(c.needs); len(old) > 0 {
		return fmt.Sprintf("nodes %s run a release before %s; upgrade spec.image, or remove the field", findings.ListIDs(old), c.needs)
	}
	if unknown := releases.unknown(snap); len(unknown) > 0 && c.needs > 0 {
		return fmt.Sprintf("waiting for nodes %s to run and report their release", findings.ListIDs(unknown))
	}
	if !snap.Confirmed() {
		return "waiting for a quorum leader"
	}
	return ""
}
