package replicaset

import (
	"context"
	"errors"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/access"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/brokerconfigs"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/features"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/listeners"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/migration"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/nodeconfig"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/pods"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/rebalancing"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/retention"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/rollout"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/scaledown"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/status"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tiering"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tls"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/upgrade"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/controllers/specs"
)

// runSteps observes the ReplicaSet, runs the steps in order and returns their results for the status. A step depends on
// an earlier one only through the values that are passed here.
//
// A step that has to wait, or whose write is rejected, reports that in api.Notes and the others continue. An error ends
// the reconciliation without a status; steps whose errors are joined all run first.
func (r *Reconciler) runSteps(ctx context.Context, api *kube.API, stored *hwv1alpha1.ReplicaSet, past *history) (status.Input, error) {
	p, err := r.prepare(ctx, api, stored, past)
	switch {
	case err != nil:
		return status.Input{}, err
	case p.ClusterID.IsZero():
		p.Operations = status.StoredOperations(p.Snapshot)
		return p.Input, nil
	case p.Hibernating:
		p.Operations, err = r.stayHibernated(ctx, api, p.Snapshot)
		return p.Input, err
	}
	return r.operate(ctx, api, past, p)
}

// prepared has the final snapshot, and the results of the steps that led to it.
type prepared struct {
	status.Input
	config  nodeconfig.Result
	missing tiering.Missing
	access  access.Plan
}

// prepare provides what pods depend on: Services, certificates, PVCs and the configuration. It is the only function
// that changes the snapshot. It ends early without a cluster ID, and during hibernation.
func (r *Reconciler) prepare(ctx context.Context, api *kube.API, stored *hwv1alpha1.ReplicaSet, past *history) (none prepared, err error) {
	if err := upgrade.RecordDefaults(ctx, api, stored); err != nil {
		return none, err
	}
	// The finalizer must exist before the first PVC that it is to delete.
	if err := retention.Prepare(ctx, api); err != nil {
		return none, err
	}
	snap, guarded, err := r.observe(ctx, api, stored)
	if err != nil {
		return none, err
	}
	snap.Retired = past.migration.Retired(snap)
	var missing tiering.Missing
	if !r.AssumeCertificates {
		if missing, err = tiering.FindMissing(ctx, api, &past.tiering); err != nil {
			return none, err
		}
	}
	if snap.ClusterID.IsZero() {
		return prepared{Input: status.Input{Snapshot: snap, Tiering: evaluateTiering(api.Notes, snap, missing)}}, nil
	}
	tenants, err := r.bindTenants(ctx, api, &past.namespaces, snap)
	if err != nil {
		return none, err
	}
	if err := upgrade.SecurePeers(ctx, api, snap); err != nil {
		return none, err
	}
	security, err := tls.ChooseStage(ctx, r.Live, snap)
	if err != nil {
		return none, err
	}

	plan := access.Decide(api.Notes, snap)
	provided := plan.Provided(snap)

	// These steps also apply during hibernation, which keeps its addresses, renews its certificates and can end up with
	// stuck pods. Certificates follow the listeners, because they must name the addresses of the Services.
	servicesErr := listeners.EnsureSharedServices(ctx, api, snap)
	addresses, listenersErr := listeners.Reconcile(ctx, api, &r.nodeCache, snap, provided, r.Operator)
	stuckErr := pods.ReleaseStuck(ctx, api, snap)
	hibernating, err := disruption.Hibernate(ctx, api, snap)
	if err := errors.Join(servicesErr, listenersErr, stuckErr, err); err != nil {
		return none, err
	}
	var routeProblems listeners.RouteProblems
	if !r.AssumeRoutes {
		if routeProblems, err = listeners.ReconcileRoutes(ctx, api, &past.routes, provided, addresses); err != nil {
			return none, err
		}
	}
	if !r.AssumeCertificates {
		if security, err = tls.Reconcile(ctx, api, &r.rings, provided, security, addresses, r.LocalHosts); err != nil {
			return none, err
		}
		if err := access.EnsureAdminUser(ctx, api, snap); err != nil {
			return none, err
		}
	}
	routeProblems.Report(api.Notes, snap, addresses, security.Certificates)
	snap.Unrouted = routeProblems.Unrouted(snap, addresses)
	p := prepared{
		Input:   status.Input{Snapshot: snap, Addresses: addresses, Routes: routeProblems, HeldRoutes: plan.HeldRoutes, TLS: security, Hibernating: hibernating},
		missing: missing, access: plan,
	}
	p.Guarded, p.Tenants = guarded, tenants
	if !hibernating {
		if err := r.prepareCluster(ctx, api, past, &p); err != nil {
			return none, err
		}
	}
	// The location of the bucket is pinned before a pod can get another one.
	p.Tiering = evaluateTiering(api.Notes, p.Snapshot, missing)
	record := volumes.Record{Guarded: guarded, Tenants: tenants, Bucket: p.Tiering.Bucket, Restore: p.Tiering.Restore}
	if p.Claims, err = record.Write(ctx, api, p.Snapshot); err != nil {
		return none, err
	}
	return p, tiering.Record(ctx, api, &past.tiering, p.Snapshot, p.Tiering.Marks)
}

// prepareCluster is the part of prepare that hibernation skips.
func (r *Reconciler) prepareCluster(ctx context.Context, api *kube.API, past *history, p *prepared) (err error) {
	// PVCs carry the nodes' identities. The configuration lists those of the voters, and the connection needs both.
	if p.Claims, p.Growth, err = volumes.Reconcile(ctx, api, p.Snapshot); err != nil {
		return err
	}
	if p.config, err = nodeconfig.Ensure(ctx, api, r.TokenKeys, p.Snapshot); err != nil {
		return err
	}
	if connection, connected := r.connect(p.Snapshot, p.config.Exists, p.TLS.DialStore()); connected {
		if p.Book == nil { // The connection was opened after observe.
			p.Cluster = observed.ReadCluster(ctx, connection).WithNodeEvents(p.Nodes)
		}
		if p.Claims, p.Voters, err = settleCluster(ctx, api, &past.minISR, p.Snapshot); err != nil {
			return err
		}
	}
	brokerconfigs.RecordMarks(ctx, api.Notes, p.Snapshot)
	return brokerconfigs.Settle(ctx, api, afterImport(p.Snapshot))
}

// operate stops and creates pods and moves replicas. All its steps decide on the same snapshot.
func (r *Reconciler) operate(ctx context.Context, api *kube.API, past *history, p prepared) (none status.Input, _ error) {
	snap, config := p.Snapshot, p.config
	// The gate comes after the voter change, so that it protects both voter sets.
	view := disruption.NewView(snap, p.Voters)
	api.Notes.RecheckAfter(view.StartupRecheck())
	defaults := specs.Defaults{Image: r.DefaultImage, PlatformAssignsIDs: r.PlatformAssignsIDs}
	template := pods.NewTemplate(p.Tiering.Apply(snap.RS), defaults, p.TLS)
	template.RS = p.access.ForPods(template.RS)
	outdated := template.Outdated(snap)
	if claim := p.missing.Claim(); claim != "" && len(outdated) > 0 {
		config.Current = false
		api.Notes.Report(hwv1alpha1.ReasonRollBlocked, "Blocked", "a restarted node could not start: %s", claim)
	}
	if held := p.Tiering.Held; held != nil {
		config.Current = false
		template.RS.Status.Bucket = held // After Outdated, so that the status shows the update as pending.
		api.Notes.Report(hwv1alpha1.ReasonRollBlocked, "Blocked", "waiting for the nodes to report whether they have verified %s", held.Location())
	}
	p.Releases = features.ReadReleases(ctx, api.Notes, &past.releases, snap)
	tooOld := features.NeedsFullRestart(api.Notes, snap, p.Releases, outdated)
	verdict, err := upgrade.CheckImage(ctx, api, &past.image, snap, defaults, outdated)
	if err != nil {
		return none, err
	}
	if tooOld || verdict != upgrade.Admitted { // A pod that is lost meanwhile returns with the image of the others.
		config.Current = false
		template.RS.Spec.Image = upgrade.RunningImage(snap)
	}
	ops := operationResults{status: status.StoredOperations(snap)}
	if !tooOld {
		if ops, err = r.advanceOperations(ctx, api, past, snap, view, template, outdated, p.Releases, config, p.access.Window); err != nil {
			return none, err
		}
	}
	// The budget follows the operations, whose disruptions close it. It must close before a missing pod is recreated.
	if err := disruption.EnsureBudget(ctx, api, disruption.BudgetInput{
		Snapshot: snap, View: view, Voters: p.Voters, Disruptions: ops.disruptions, Irreplaceable: ops.irreplaceable,
	}); err != nil {
		return none, err
	}
	if config.Exists {
		if err := pods.Ensure(ctx, api, snap, template, append(verdict.Postponed(snap), ops.emptied...)); err != nil {
			return none, err
		}
	}
	racksErr := pods.AssignRacks(ctx, api, snap)
	// A client may learn an address only after the certificates name it.
	advertiseErr := listeners.Advertise(ctx, api, p.access.Provided(snap), p.Addresses)
	removeErr := scaledown.RemoveRetired(ctx, api, snap, view)
	refreshErr := nodeconfig.RefreshPods(ctx, api, snap)
	if r.ProbeRoutes {
		p.Probes = listeners.AdvanceProbes(ctx, &past.probes, snap, p.TLS.Certificates)
	}
	p.Outdated, p.Operations = outdated, ops.status
	return p.Input, errors.Join(racksErr, advertiseErr, removeErr, refreshErr)
}

func evaluateTiering(notes *findings.Log, snap observed.Snapshot, missing tiering.Missing) tiering.Result {
	result := tiering.Evaluate(tiering.Input{Snapshot: snap, Reports: tiering.Reports(snap), Missing: missing})
	for _, text := range result.Skipped {
		notes.Skip("%s", text)
	}
	return result
}

// afterImport is for the steps that change configs or topics, which a restore's import is still writing.
func afterImport(snap observed.Snapshot) observed.Snapshot {
	snap.State = snap.State.AfterImport(snap.RS)
	return snap
}

// stayHibernated closes the budget, and the connection once the last pod is gone. Hibernation ends all restarts; a
// scale-down or rebalance resumes afterwards.
func (r *Reconciler) stayHibernated(ctx context.Context, api *kube.API, snap observed.Snapshot) (status.Operations, error) {
	if len(snap.Pods) == 0 {
		r.Clusters.Close(snap.RS.Key())
	}
	ops := status.StoredOperations(snap)
	ops.Disruptions, ops.Rollout = nil, nil
	return ops, disruption.EnsureBudget(ctx, api, disruption.BudgetInput{Snapshot: snap, View: disruption.NewView(snap, voters.Step{}), Hibernating: true})
}

// settleCluster brings format permits, the voter set and the min ISR in line with the spec. It returns the updated PVCs
// and the voter change that is in progress.
func settleCluster(ctx context.Context, api *kube.API, memory *brokerconfigs.MinISRMemory, snap observed.Snapshot) (_ map[int32]observed.Claim, _ voters.Step, err error) {
	// A node becomes a voter only after its PVC is marked: one that formats its volume again could vote twice.
	var waiting bool
	if snap.Claims, waiting, err = volumes.MarkFormatted(ctx, api, snap); err != nil {
		return nil, voters.Step{}, err
	}
	step := voters.Advance(ctx, api.Notes, snap)
	// The coordinators' topics fall back to the cluster's default min ISR, so the default changes first.
	retry := brokerconfigs.SettleMinISR(ctx, api.Notes, memory, afterImport(snap)) || moves.SettleCoordinatorMinISR(ctx, api.Notes, afterImport(snap))
	unconfirmed := snap.State.Reach == cluster.Following && !snap.Confirmed()
	if retry || waiting || unconfirmed || step.Reason != "" {
		api.Notes.RecheckAfter(findings.ActivePoll)
	}
	return snap.Claims, step, nil
}

// operationResults is what later steps need from advanceOperations.
type operationResults struct {
	status      status.Operations
	disruptions disruption.Records
	// irreplaceable means that the API server would reject the replacement of a pod.
	irreplaceable bool
	// emptied lists the nodes whose pods must not be recreated: surplus brokers, and those whose PVC is about to be deleted.
	emptied []int32
}

// advanceOperations advances each long-running operation by one step, in order of priority. Each receives the
// disruptions that those before it have recorded. Failed admin requests appear in the status and are retried; only
// errors from the API server are returned.
func (r *Reconciler) advanceOperations(ctx context.Context, api *kube.API, past *history, snap observed.Snapshot, view disruption.View,
	template pods.Template, outdated []int32, releases features.Releases, config nodeconfig.Result, window disruption.Window,
) (operationResults, error) {
	// The plan comes first, so that the rolling update skips the brokers that are about to be removed.
	plan := scaledown.PlanOf(snap)
	// A node that has rejoined no longer delays the next restart.
	disruptions := disruption.Refresh(ctx, api.Notes, &past.disruptions, snap, view)
	// A reassignment to a deleted volume is cancelled before the rolling update can release that volume.
	volumes.ProtectOnlyCopies(ctx, api.Notes, snap, view)
	versionErr := features.Settle(ctx, api, snap, releases, outdated)
	// A migration only chooses a node. The rolling update stops it, so that the same checks precede every restart.
	replacing := migration.Pending(snap, plan.Removable)
	due, deferred := rollout.Schedule(api.Notes, snap, view, window, outdated, replacing)
	migrated, migrateErr := migration.Advance(ctx, api, &past.migration, &past.sizes, migration.Input{
		Pool:    moves.Pool{Snapshot: snap, View: view, Disruptions: disruptions, Removable: plan.Removable},
		Pending: replacing, Restarting: due, Window: window, Defaults: template.Defaults,
	})
	rolled, rollErr := rollout.Advance(ctx, api, &past.rollout, rollout.Input{
		Snapshot: snap, View: view, Disruptions: disruptions,
		Template: template, Outdated: outdated, Removable: plan.Removable, ConfigCurrent: config.Current,
		Deferred: deferred, Vacate: migrated.Vacate, TooOld: releases.Before(snap.FormatVersion()),
	})
	// Replicas move after the rolling update has chosen its next nodes, so that none moves to a broker about to stop.
	scaled, scaleErr := scaledown.Advance(ctx, api, &past.scaleDown, &past.sizes, scaledown.Input{
		Snapshot: snap, View: view, Plan: plan, Disruptions: rolled.Disruptions, InstantCopies: r.AssumeInstantCopies,
	})
	disruptions = scaled.Disruptions
	raising := moves.RaiseCoordinatorFactor(ctx, api.Notes, moves.Pool{Snapshot: afterImport(snap), View: view, Disruptions: disruptions, Removable: plan.Removable})
	// A rebalance only optimizes, so it waits for all of the above.
	rebalanced := rebalancing.Advance(ctx, api.Notes, &past.rebalancing, &past.sizes, rebalancing.Input{
		Snapshot: snap, View: view, Disruptions: disruptions, Outdated: due, ReplacingVolumes: migrated.Active, Replicating: raising,
		Restoring: specs.RestoreSource(template.RS) != nil, WindowClosed: window.Closed,
	})

	volumes.ReportTerminating(api.Notes, snap, view, rolled.Awaits)
	if len(disruptions.All()) > 0 {
		api.Notes.EnsurePoll()
	}
	warnErr := disruption.WarnOfOutages(ctx, api, snap, view, disruptions)
	return operationResults{
		status:        status.Operations{Disruptions: disruptions.All(), Rollout: rolled.Status, Rebalance: rebalanced, Removing: scaled.Removing},
		disruptions:   disruptions,
		irreplaceable: rolled.Irreplaceable,
		emptied:       append(scaledown.EmptiedBrokers(snap, view, plan, disruptions), migrated.KeepStopped...),
	}, errors.Join(versionErr, migrateErr, rollErr, scaleErr, warnErr)
}
