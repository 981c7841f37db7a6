package volumes

import (
	"context"
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// acceptLossAdvice explains how to give up data that exists only on a node's volume.
func acceptLossAdvice(snap observed.Snapshot, id int32) string {
	advice := fmt.Sprintf("To give up its data permanently instead, annotate the ReplicaSet with %s=%s", hwv1alpha1.AnnotationAcceptDataLoss, snap.LastDirectory(id))
	if tiering := snap.RS.Spec.TieredStorage; tiering != nil && tiering.Backup != nil {
		advice += " (untiered partitions do not recover from the backup, so restore it into another ReplicaSet first)"
	}
	return advice
}

// ProtectOnlyCopies cancels reassignments that would leave a partition's only replica on a deleted volume.
func ProtectOnlyCopies(ctx context.Context, notes *findings.Log, snap observed.Snapshot, view disruption.View) {
	for _, node := range snap.Nodes {
		if !snap.VolumeDeleted(node.ID) {
			continue
		}
		broker := ident.NodeID(node.ID)
		if err := moves.Revert(ctx, snap, view, broker, func(r gate.Replica) bool { return slices.Equal(r.Target(), []ident.NodeID{broker}) }); err != nil {
			notes.Skip("cannot cancel a reassignment to the deleted volume of broker %d: %s", broker, findings.ErrorText(err))
			notes.RecheckAfter(findings.ActivePoll)
		}
	}
}

// ReportTerminating reports the deleted PVCs that still exist.
func ReportTerminating(notes *findings.Log, snap observed.Snapshot, view disruption.View, rollAwaits string) {
	for _, node := range snap.Nodes {
		switch c, exists := snap.Claims[node.ID]; {
		case !exists || c.DeletionTimestamp.IsZero():
		case snap.Retired[node.ID]:
			notes.Report(hwv1alpha1.ReasonReplacingVolumes, fmt.Sprintf("Replacing volume %d", node.ID), "waiting for Kubernetes to remove PVC %s", c.Name)
		default:
			notes.Progress = append(notes.Progress, findings.Progress{
				Reason: hwv1alpha1.ReasonVolumeTerminating, Summary: fmt.Sprintf("Replacing volume %d", node.ID), Subject: string(c.UID),
				Message: fmt.Sprintf("PVC %s is being deleted, which destroys its data when pod %s stops. %s", c.Name, specs.PodName(snap.RS, node.ID), replacementState(snap, view, rollAwaits, node)),
			})
		}
	}
}

// replacementState describes what the replacement of a terminating PVC waits for.
func replacementState(snap observed.Snapshot, view disruption.View, rollAwaits string, node specs.Node) string {
	id := ident.NodeID(node.ID)
	if !observed.IsLive(snap.Pods[node.ID]) {
		return "The operator creates a new one once Kubernetes has removed it"
	}
	if obstacle := view.Discard(id); obstacle != "" && !snap.LossAccepted(node.ID) {
		text := "The operator keeps the pod because " + obstacle + ". Do not delete the pod: set the PersistentVolume's reclaim policy to Retain"
		switch {
		case len(view.OnlyCopies(id)) > 0:
			text += ", and add or restore other replicas. " + acceptLossAdvice(snap, node.ID)
		case node.Role.Votes() && snap.Confirmed():
			text += ", and restore the other voters or raise quorum.voters"
		}
		return text
	}
	switch obstacle := view.Stop(id).Obstacle(); {
	case snap.RS.Spec.Paused:
		return "spec.paused holds back its replacement"
	case obstacle != "":
		return "The pod cannot be stopped yet: " + obstacle
	case rollAwaits != "":
		return "Its replacement is waiting for " + rollAwaits
	}
	return "The operator is replacing it, and the node then copies its data from the others"
}

// replaceClaim gives a node whose PVC was deleted an empty volume with a new directory ID, unless that loses data. A
// broker then re-replicates its partitions, and a voter rejoins the quorum under its new identity.
func replaceClaim(ctx context.Context, api *kube.API, snap observed.Snapshot, node specs.Node) error {
	id, name := ident.NodeID(node.ID), specs.ClaimName(snap.RS, node.ID)
	missing := func(format string, args ...any) {
		api.Notes.AddProblem(hwv1alpha1.ReasonVolumeLost, "PVC %s of node %d is missing. %s", name, node.ID, fmt.Sprintf(format, args...))
	}
	// An empty volume could never join a lost quorum, and only a missing PVC can start the recovery.
	switch lost := node.Role.Votes() && majorityLost(snap); {
	case api.Notes.NamespaceTerminating:
		return nil
	case recoveryStuck(snap): // pods.Ensure reports why.
		missing("Restore it")
		return nil
	case lost && snap.State.Reach != cluster.Following:
		return recoverQuorum(ctx, api, snap, node)
	case lost || !snap.Confirmed():
		missing("Restore it, or wait for a quorum leader; the operator then replaces it if other nodes have its data")
		return nil
	}
	only := disruption.NewView(snap, voters.Step{}).OnlyCopies(id)
	broker, isBroker := snap.State.Image.Broker(id)
	switch {
	case isBroker && snap.SeenDirectory(node.ID) == "" && !snap.LossAccepted(node.ID):
		// This ReplicaSet never had the PVC, so it may be part of a restore that has not finished.
		missing("Restore it. %s", acceptLossAdvice(snap, node.ID))
		return nil
	case len(only) > 0 && !snap.LossAccepted(node.ID):
		missing("It held the only available in-sync copy of %s: restore the PVC, or bring another in-sync replica back. %s",
			gate.Names(only), acceptLossAdvice(snap, node.ID))
		return nil
	case snap.Pods[node.ID] != nil || len(only) > 0 && isBroker && !broker.Fenced:
		api.Notes.AddProblem(hwv1alpha1.ReasonStarting, "PVC %s is recreated when node %d has stopped", name, node.ID)
		return nil
	}
	if err := api.CheckCurrent(ctx); err != nil {
		return err
	}
	// An out-of-sync replica has lost less than the empty one, which would be elected as the last known leader.
	var leaderless []cluster.PartitionRef
	for _, replica := range only {
		leaderless = append(leaderless, observed.RefOf(replica))
	}
	if err := snap.Maintenance.ElectUnclean(ctx, leaderless); err != nil {
		missing("Electing its partitions' remaining replicas failed: %s", findings.ErrorText(err))
		return nil
	}
	annotations := map[string]string{}
	if slices.Contains(observed.VoterIDs(snap.State.Voters), node.ID) {
		annotations[observed.AnnotationJoining] = "true"
	}
	made, err := createClaim(ctx, api, snap, node, annotations)
	if made == nil || snap.Retired[node.ID] && len(only) == 0 { // VolumeRetired has announced a planned replacement.
		return err
	}
	event := report.Event{
		Reason: hwv1alpha1.EventVolumeReplaced, Warning: true, Key: made.DirectoryID.String(),
		Message: fmt.Sprintf("recreated the deleted PVC %s of broker %d, which re-replicates its partitions", name, node.ID),
	}
	if !node.Role.HoldsData() {
		event.Reason = hwv1alpha1.EventVoterReplaced
		event.Message = fmt.Sprintf("recreated the deleted PVC %s of voter %d; the node rejoins the quorum with a new directory id", name, node.ID)
	}
	if len(only) > 0 {
		event.Message += "; records of " + gate.Names(only) + " are lost"
	}
	return api.Record(ctx, event)
}
