package features

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

func wantedVersion(rs *hwv1alpha1.ReplicaSet) int32 {
	if t := rs.Spec.Transactions; t != nil && t.Version != nil {
		return *t.Version
	}
	return 0
}

// upgrade is a feature level that the spec or a default requests and the cluster does not have.
type upgrade struct {
	feature  string
	from, to int32
	// field is the one in the spec, and gap continues a sentence about it.
	field, gap string
	// byDefault is set if the spec does not request the level, so that a delay is no cause for a warning.
	byDefault bool
}

func pendingUpgrades(snap observed.Snapshot) (pending []upgrade) {
	if from, to := snap.TransactionVersion(), wantedVersion(snap.RS); to > from {
		pending = append(pending, upgrade{
			feature: metadata.FeatureTransaction, from: from, to: to,
			field: "spec.transactions.version", gap: fmt.Sprintf("is %d, but %d is still in force", to, from),
		})
	}
	if a := snap.RS.Spec.Authorization; a != nil && a.HostRanges && !snap.ACLHostRanges() {
		pending = append(pending, upgrade{
			feature: metadata.FeatureACL, to: 1, field: "spec.authorization.hostRanges", gap: "is not in force yet",
		})
	}
	queues, current := upgrade{feature: share.Feature, to: int32(share.Level)}, snap.Queues()
	switch spec := snap.RS.Spec.Queues; {
	case spec != nil && spec.Enabled && !current.Enabled:
		queues.field, queues.gap = "spec.queues.enabled", "is not in force yet"
		pending = append(pending, queues)
	case current.Pending && snap.KnowsFeatures():
		queues.field, queues.gap, queues.byDefault = "the default of spec.queues", "is not in force yet", true
		pending = append(pending, queues)
	}
	return pending
}

// Settle brings the features to the levels in the spec, and reports the fields that depend on them and are not in
// force. outdated lists the nodes that a rolling update has yet to restart. Only errors from the API server are returned.
func Settle(ctx context.Context, api *kube.API, snap observed.Snapshot, support Support, outdated []int32) error {
	want, current := wantedVersion(snap.RS), snap.TransactionVersion()
	if clusterconfig.Transactions(&snap.RS.Spec) != (hwv1alpha1.TransactionsSpec{}) && want == 0 && current == 0 && snap.Transactions() != nil {
		limits := "the limits in spec.transactions"
		if snap.RS.Spec.Transactions == nil {
			limits = "the transaction limits in spec.config"
		}
		api.Notes.Skip("%s do not apply while %s is 0; set spec.transactions.version to 2, or remove them", limits, metadata.FeatureTransaction)
	}
	// This does not wait for a rolling update, which may be a rollback that needs it.
	if spec := snap.RS.Spec.Queues; spec != nil && !spec.Enabled && snap.Queues().Enabled {
		if err := disableQueues(ctx, api, snap); err != nil {
			return err
		}
	}
	// The pods that replace the outdated ones may run an earlier release. The rolling update is reported meanwhile.
	if len(outdated) > 0 || snap.RS.Status.Rollout != nil {
		return nil
	}
	for _, u := range pendingUpgrades(snap) {
		if err := u.apply(ctx, api, snap, support); err != nil {
			return err
		}
	}
	return nil
}

func (u upgrade) apply(ctx context.Context, api *kube.API, snap observed.Snapshot, support Support) error {
	if snap.Transactions() == nil { // The levels of a new cluster are not known, so a warning would be premature.
		api.Notes.Report(hwv1alpha1.ReasonSpecNotApplied, "", "%s waits for the cluster's metadata", u.field)
		return nil
	}
	why := u.obstacle(snap, support)
	if why == "" {
		if err := api.CheckCurrent(ctx); err != nil { // The change prevents a rollback.
			return err
		}
		err := snap.Features.UpgradeFeature(ctx, u.feature, int16(u.to))
		if err == nil {
			log.FromContext(ctx).Info("raised "+u.feature, "from", u.from, "to", u.to)
			// The ReplicaSet must not settle before its status has the new level.
			api.Notes.Report(hwv1alpha1.ReasonSpecNotApplied, "", "raising %s to %d", u.feature, u.to)
			api.Notes.RecheckAfter(findings.ActivePoll)
			return nil
		}
		why = findings.ErrorText(err)
	}
	if u.byDefault {
		api.Notes.Report(hwv1alpha1.ReasonSpecNotApplied, "", "%s %s: %s", u.field, u.gap, why)
	} else {
		api.Notes.Skip("%s %s: %s", u.field, u.gap, why)
	}
	api.Notes.RecheckAfter(findings.BlockedPoll)
	return nil
}

// disableQueues needs nothing from the nodes, because every release supports level 0.
func disableQueues(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	disabler, able := snap.Features.(cluster.FeatureDisabler)
	why := noFeatures
	switch {
	case !snap.Confirmed():
		why = noLeader
	case able:
		if err := api.CheckCurrent(ctx); err != nil { // The change stops consumers.
			return err
		}
		err := disabler.DisableFeature(ctx, share.Feature)
		if err == nil {
			log.FromContext(ctx).Info("disabled " + share.Feature)
			api.Notes.Report(hwv1alpha1.ReasonSpecNotApplied, "", "lowering %s to 0", share.Feature)
			api.Notes.RecheckAfter(findings.ActivePoll)
			return nil
		}
		why = findings.ErrorText(err)
	}
	api.Notes.Skip("spec.queues.enabled is false, but queues are still enabled: %s", why)
	api.Notes.RecheckAfter(findings.BlockedPoll)
	return nil
}

const (
	noFeatures = "the operator's connection to the cluster cannot change feature levels"
	noLeader   = "waiting for a quorum leader"
)

// obstacle explains why the level cannot be raised now, or returns "". The controller checks only itself and the brokers.
func (u upgrade) obstacle(snap observed.Snapshot, support Support) string {
	if snap.Features == nil {
		return noFeatures
	}
	if old := support.below(u.feature, u.to); len(old) > 0 {
		return fmt.Sprintf("nodes %s run a release that does not support it; upgrade spec.image, or remove the field", findings.ListIDs(old))
	}
	var unknown []int32
	for _, node := range snap.Nodes {
		if _, known := support[node.ID]; !known {
			unknown = append(unknown, node.ID)
		}
	}
	switch {
	case len(unknown) > 0:
		return fmt.Sprintf("waiting for nodes %s to run and report that they support it", findings.ListIDs(unknown))
	case !snap.Confirmed():
		return noLeader
	}
	return ""
}
