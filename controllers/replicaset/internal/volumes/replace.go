//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/gate"
	"github.com/highwater-io/highwater/pkg/ident"
)

// volumeDeleted reports whether the volume that the node's pod was created for is terminating or gone.
func (f *facts) volumeDeleted(id int32) bool {
	pod := f.found.pods[id]
	if pod == nil {
		return false
	}
	if c, exists := f.found.claims[id]; exists {
		return !c.DeletionTimestamp.IsZero() || !madeFor(pod, c.Identity)
	}
	_, isNew := pod.Annotations[specs.AnnotationFormatPermit] // The cache may not have its PVC yet.
	_, notAdopted := f.found.foreign[id]
	return !isNew && !notAdopted && !f.found.unidentified[id]
}

// lastDirectory returns the directory ID of the node's current or last volume, or "" if it is unknown.
func (f *facts) lastDirectory(id int32) string {
	if c, exists := f.found.claims[id]; exists {
		return c.DirectoryID.String()
	}
	if f.seenDirectory(id) == "" && f.state.Image != nil {
		if broker, registered := f.state.Image.Broker(ident.NodeID(id)); registered && len(broker.LogDirs) > 0 {
			return broker.LogDirs[0].String()
		}
	}
	return f.seenDirectory(id)
}

// seenDirectory returns the directory ID that the status has for the node, or "".
func (f *facts) seenDirectory(id int32) string {
	if i := slices.IndexFunc(f.rs.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == id }); i >= 0 {
		return f.rs.Status.Nodes[i].DirectoryID
	}
	return ""
}

// lossAccepted reports whether the node's volume may be given up whatever it holds: it has never been used, its
// replacement exists, or an administrator has agreed.
func (f *facts) lossAccepted(id int32) bool {
	if c, exists := f.found.claims[id]; exists {
		if pod := f.found.pods[id]; !c.Formatted && !registered(f.state, c.Identity) || pod != nil && !madeFor(pod, c.Identity) {
			return true
		}
	}
	directory := f.lastDirectory(id)
	return directory != "" && slices.ContainsFunc(strings.Split(f.rs.Annotations[hwv1alpha1.AnnotationAcceptDataLoss], ","),
		func(accepted string) bool { return strings.TrimSpace(accepted) == directory })
}

// acceptLossAdvice says how to give up data that exists only on a node's volume.
func acceptLossAdvice(f *facts, id int32) string {
	return fmt.Sprintf("To give up its data permanently instead, annotate the ReplicaSet with %s=%s", hwv1alpha1.AnnotationAcceptDataLoss, f.lastDirectory(id))
}

// protectOnlyCopies cancels reassignments that would leave a partition's only replica on a deleted volume.
func (o *operator) protectOnlyCopies(ctx context.Context) {
	for _, node := range o.f.nodes {
		if !o.f.volumeDeleted(node.ID) {
			continue
		}
		broker := ident.NodeID(node.ID)
		if err := o.revert(ctx, broker, func(r gate.Replica) bool { return slices.Equal(r.Target(), []ident.NodeID{broker}) }); err != nil {
			o.f.problems.skip("cannot cancel a reassignment to the deleted volume of broker %d: %s", broker, lasting(err))
			o.f.ops.recheckAfter(activePoll)
		}
	}
}

// reportTerminatingClaims reports the PVCs that an administrator has deleted and that still exist.
func (o *operator) reportTerminatingClaims() {
	f := o.f
	for _, node := range f.nodes {
		if c, exists := f.found.claims[node.ID]; exists && !c.DeletionTimestamp.IsZero() {
			f.ops.progress = append(f.ops.progress, progress{
				reason: hwv1alpha1.ReasonVolumeTerminating, summary: fmt.Sprintf("Replacing volume %d", node.ID), subject: string(c.UID),
				message: fmt.Sprintf("PVC %s is being deleted, which destroys its data when pod %s stops. %s", c.Name, specs.PodName(f.rs, node.ID), o.replacementState(node)),
			})
		}
	}
}

// replacementState says what the replacement of a terminating PVC waits for.
func (o *operator) replacementState(node specs.Node) string {
	f, id := o.f, ident.NodeID(node.ID)
	if !isLive(f.found.pods[node.ID]) {
		return "The operator creates a new one once Kubernetes has removed it"
	}
	if obstacle := o.view.Discard(id); obstacle != "" && !f.lossAccepted(node.ID) {
		text := "The operator keeps the pod because " + obstacle + ". Do not delete the pod: set the PersistentVolume's reclaim policy to Retain"
		switch {
		case len(o.view.OnlyCopies(id)) > 0:
			text += ", and add or restore other replicas. " + acceptLossAdvice(f, node.ID)
		case node.Role.Votes() && f.confirmed():
			text += ", and restore the other voters or raise quorum.voters"
		}
		return text
	}
	switch obstacle := o.view.Stop(id).Obstacle(); {
	case f.rs.Spec.Paused:
		return "spec.paused holds back its replacement"
	case obstacle != "":
		return "The pod cannot be stopped yet: " + obstacle
	case o.rollAwaits != "":
		return "Its replacement is waiting for " + o.rollAwaits
	}
	return "The operator is replacing it, and the node then copies its data from the others"
}

// replaceClaim gives a node whose PVC was deleted an empty volume with a new directory ID, unless that loses data. A
// broker then re-replicates its partitions, and a voter rejoins the quorum under its new identity.
func (r *Reconciler) replaceClaim(ctx context.Context, f *facts, node specs.Node) error {
	p, id, name := &f.problems, ident.NodeID(node.ID), specs.ClaimName(f.rs, node.ID)
	missing := func(format string, args ...any) {
		p.add(hwv1alpha1.ReasonVolumeLost, "PVC %s of node %d is missing. %s", name, node.ID, fmt.Sprintf(format, args...))
	}
	switch {
	case p.namespaceTerminating:
		return nil
	case node.Role.Votes() && majorityLost(f):
		return r.recoverQuorum(ctx, f, node)
	case !f.confirmed():
		missing("Restore it, or wait for a quorum leader; the operator then replaces it if other nodes have its data")
		return nil
	}
	only := newView(f).OnlyCopies(id)
	broker, isBroker := f.state.Image.Broker(id)
	switch {
	case isBroker && f.seenDirectory(node.ID) == "" && !f.lossAccepted(node.ID):
		// This ReplicaSet never had the PVC, so it may be part of a restore that has not finished.
		missing("Restore it. %s", acceptLossAdvice(f, node.ID))
		return nil
	case len(only) > 0 && !f.lossAccepted(node.ID):
		missing("It held the only available in-sync copy of %s: restore the PVC, or bring another in-sync replica back. %s",
			gate.Names(only), acceptLossAdvice(f, node.ID))
		return nil
	case f.found.pods[node.ID] != nil || len(only) > 0 && isBroker && !broker.Fenced:
		p.add(hwv1alpha1.ReasonStarting, "PVC %s is recreated when node %d has stopped", name, node.ID)
		return nil
	}
	if err := r.checkCurrent(ctx, f.rs); err != nil {
		return err
	}
	// An out-of-sync replica has lost less than the empty one, which would be elected as the last known leader.
	var leaderless []cluster.PartitionRef
	for _, replica := range only {
		leaderless = append(leaderless, refOf(replica))
	}
	if err := f.maintenance.ElectUnclean(ctx, leaderless); err != nil {
		missing("Electing its partitions' remaining replicas failed: %s", lasting(err))
		return nil
	}
	made, err := r.createClaim(ctx, f, node, nil)
	if made == nil {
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
	return r.Events.Write(ctx, hwv1alpha1.KindReplicaSet, f.rs, event)
}
