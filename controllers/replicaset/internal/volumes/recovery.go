package volumes

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

const recoveryFlag = "--recover-quorum-from="

// majorityLost reports whether too few of the voters' volumes exist to elect a leader. The last leader takes a few seconds
// to notice that, so the operator may still be following it.
func majorityLost(snap observed.Snapshot) bool {
	voters := observed.KnownVoters(snap.RS, snap.State)
	if len(voters) == 0 {
		return false
	}
	left := 0
	for _, id := range voters {
		c, exists := snap.Claims[id]
		if !exists && stillVotes(snap, id) || exists && c.Formatted && c.Annotations[observed.AnnotationJoining] == "" {
			left++
		}
	}
	return left <= len(voters)/2
}

// stillVotes reports whether a voter runs on its volume although the PVC was removed by force. Readiness alone does not
// decide that, because a readiness gate or the broker in the same pod can keep a working voter unready.
func stillVotes(snap observed.Snapshot, id int32) bool {
	if snap.State.Reach != cluster.Following || !observed.IsLive(snap.Pods[id]) {
		return false
	}
	return observed.IsReady(snap.Pods[id]) || snap.Confirmed() && slices.ContainsFunc(snap.State.Voters, func(v cluster.Voter) bool {
		return v.ID == ident.NodeID(id) && snap.Quorum.CaughtUp(v)
	})
}

// recoverQuorum handles the missing PVC of a voter after a majority was lost. With an administrator's consent, it
// creates the PVC on which this voter starts a new quorum. The other voters are replaced once that has a leader.
func recoverQuorum(ctx context.Context, api *kube.API, snap observed.Snapshot, node specs.Node) error {
	name, directory := specs.ClaimName(snap.RS, node.ID), snap.LastDirectory(node.ID)
	for id, c := range snap.Claims {
		if c.Annotations[observed.AnnotationRecovers] == "true" {
			api.Notes.AddProblem(hwv1alpha1.ReasonVolumeLost, "PVC %s is recreated when voter %d has recovered the quorum; the log of pod %s names the nodes that it waits for",
				name, id, specs.PodName(snap.RS, id))
			return nil
		}
	}
	switch {
	case directory == "" || snap.RS.Annotations[hwv1alpha1.AnnotationRecoverQuorum] != directory:
		api.Notes.AddProblem(hwv1alpha1.ReasonVolumeLost,
			"PVC %s is missing, and too few voters remain to elect a leader. Restore it, or annotate the ReplicaSet with %s=%s to start a new quorum; that loses metadata changes that no remaining node has",
			name, hwv1alpha1.AnnotationRecoverQuorum, directory)
		return nil
	case len(recoverySources(snap, node.ID)) == 0:
		api.Notes.AddProblem(hwv1alpha1.ReasonVolumeLost, "PVC %s is missing and no other node has the cluster's metadata: restore it", name)
		return nil
	case node.Role.HoldsData() && !snap.LossAccepted(node.ID) && recordsAtRisk(snap, node.ID) != "":
		api.Notes.AddProblem(hwv1alpha1.ReasonVolumeLost, "PVC %s is missing and may have held the only in-sync copy of %s: restore it, or recover with another voter. %s",
			name, recordsAtRisk(snap, node.ID), acceptLossAdvice(snap, node.ID))
		return nil
	case snap.Pods[node.ID] != nil:
		api.Notes.AddProblem(hwv1alpha1.ReasonVolumeLost, "PVC %s is missing: delete pod %s to start the recovery of the quorum", name, specs.PodName(snap.RS, node.ID))
		return nil
	}
	if err := api.CheckCurrent(ctx); err != nil {
		return err
	}
	made, err := createClaim(ctx, api, snap, node, map[string]string{observed.AnnotationRecovers: "true"})
	if made == nil {
		return err
	}
	return api.Record(ctx, report.Event{
		Reason: hwv1alpha1.EventQuorumRecoveryStarted, Warning: true, Key: made.DirectoryID.String(),
		Message: fmt.Sprintf("voter %d starts a new quorum from the most recent metadata on the remaining nodes", node.ID),
	})
}

// recordsAtRisk names the partitions that, by the last known metadata, have no in-sync copy on a remaining volume other
// than the broker's. It is empty if there are none.
func recordsAtRisk(snap observed.Snapshot, broker int32) string {
	if snap.State.Image == nil {
		return "any of its partitions"
	}
	last := gate.Cluster{Image: snap.State.Image, Nodes: map[ident.NodeID]gate.Node{}}
	for _, node := range snap.Nodes {
		// Until an empty replacement registers, the ISRs still describe the volume before it.
		if c, exists := snap.Claims[node.ID]; !exists || !c.DeletionTimestamp.IsZero() || !observed.Registered(snap.State, c.Identity) {
			last.Nodes[ident.NodeID(node.ID)] = gate.Node{Health: gate.Down}
		}
	}
	if only := gate.New(last).OnlyCopies(ident.NodeID(broker)); len(only) > 0 {
		return gate.Names(only)
	}
	return ""
}

// recoverySources returns the HTTP addresses of the other nodes that have a copy of the metadata. A node whose PVC was
// deleted has its copy until its pod stops, and that copy may be the most recent one.
func recoverySources(snap observed.Snapshot, recovering int32) (addresses []string) {
	copies := map[int32]bool{}
	for _, node := range snap.Nodes {
		c, exists := snap.Claims[node.ID]
		copies[node.ID] = exists && c.Formatted && c.DeletionTimestamp.IsZero()
	}
	// This includes surplus voters with a deleted PVC, which are not in snap.Nodes.
	for id, pod := range snap.Pods {
		if c, exists := snap.Claims[id]; (!exists || c.Formatted) && observed.IsLive(pod) && pod.Status.Phase == corev1.PodRunning {
			copies[id] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(copies)) {
		if copies[id] && id != recovering {
			addresses = append(addresses, observed.Address(snap.RS, id, specs.PortHTTP))
		}
	}
	return addresses
}

// LacksRecoverySource reports whether a recovering voter has lost its last source. Its pod must get no format permit
// then, or the node would skip the recovery and format the volume without metadata. The pod still starts, because the
// voter may have finished the recovery before its PVC was marked.
func LacksRecoverySource(snap observed.Snapshot, c observed.Claim) bool {
	return c.Recovers() && len(recoverySources(snap, c.NodeID)) == 0
}

// RecoveryObstacle explains why a recovering voter cannot finish without an administrator. It is empty otherwise.
func RecoveryObstacle(snap observed.Snapshot, c observed.Claim) string {
	switch {
	case LacksRecoverySource(snap, c):
		return fmt.Sprintf("voter %d cannot recover the quorum because no other node has the cluster's metadata: restore all other PVCs that you can, together", c.NodeID)
	case recoverySuperseded(snap, c) && c.DeletionTimestamp.IsZero():
		return fmt.Sprintf("voter %d must not start a new quorum, because the old one has elected a leader again: delete its new PVC %s, so that it rejoins on an empty volume. "+
			"If the old quorum has since been lost for good, first delete the lost nodes' PVCs and pods. Only if this message remains, "+
			"back up this PVC, delete it and pod %s, and start another recovery",
			c.NodeID, c.Name, specs.PodName(snap.RS, c.NodeID))
	}
	return ""
}

// recoverySuperseded reports whether the old quorum has had a leader since a voter began to recover it. That voter's volume
// may already hold a quorum of its own, so it must neither start nor join the old one.
func recoverySuperseded(snap observed.Snapshot, c observed.Claim) bool {
	return c.Recovers() && !slices.Contains(snap.State.Voters, observed.VoterOf(c.Identity)) &&
		(snap.State.Reach == cluster.Following || c.Annotations[observed.AnnotationSuperseded] != "")
}

// markSuperseded records recoverySuperseded on the PVC.
func markSuperseded(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	for id, c := range snap.Claims {
		if !recoverySuperseded(snap, c) || c.Annotations[observed.AnnotationSuperseded] != "" {
			continue
		}
		if err := annotateClaim(ctx, api, snap, id, func(a map[string]string) { a[observed.AnnotationSuperseded] = "true" }); err != nil {
			return err
		}
	}
	return nil
}

// recoveryStuck reports whether only a restored PVC can bring the quorum back.
func recoveryStuck(snap observed.Snapshot) bool {
	return slices.ContainsFunc(snap.Nodes, func(node specs.Node) bool { return LacksRecoverySource(snap, snap.Claims[node.ID]) })
}

// RecoveryArgument returns the node flag that names the sources of a quorum recovery.
func RecoveryArgument(snap observed.Snapshot, c observed.Claim) string {
	return recoveryFlag + strings.Join(recoverySources(snap, c.NodeID), ",")
}

// RecoverySourcesChanged reports whether a recovering voter waits for a node whose volume has since been lost, or
// ignores one that has been restored.
func RecoverySourcesChanged(snap observed.Snapshot, c observed.Claim, pod *corev1.Pod) bool {
	return c.Recovers() && !slices.ContainsFunc(pod.Spec.Containers, func(container corev1.Container) bool {
		return slices.Contains(container.Command, RecoveryArgument(snap, c))
	})
}

// markJoined removes the annotations of a recovery or a replacement from the PVCs that are in the committed voter set.
func markJoined(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	for id, c := range snap.Claims {
		pending := c.Annotations[observed.AnnotationRecovers] != "" || c.Annotations[observed.AnnotationJoining] != ""
		if !pending || !c.Formatted || !snap.Confirmed() || !slices.Contains(snap.State.Voters, observed.VoterOf(c.Identity)) {
			continue
		}
		if err := annotateClaim(ctx, api, snap, id, func(a map[string]string) {
			delete(a, observed.AnnotationRecovers)
			delete(a, observed.AnnotationSuperseded)
			delete(a, observed.AnnotationJoining)
		}); err != nil {
			return err
		}
	}
	return nil
}
