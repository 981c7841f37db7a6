//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/gate"
	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// annotationRecovers marks the PVC of the voter that starts a new quorum from the other nodes' metadata. It
	// prevents a second recovery, and is removed once the new quorum has a leader.
	annotationRecovers = "replication.highwater.dev/recovers-quorum"
	recoveryFlag       = "--recover-quorum-from="
)

// recovers reports whether the volume is still waiting for the recovered metadata.
func (c claim) recovers() bool {
	return c.PersistentVolumeClaim != nil && c.Annotations[annotationRecovers] == "true" && !c.Formatted
}

// majorityLost reports whether the quorum has no leader and too few of its voters' volumes exist to elect one.
func majorityLost(f *facts) bool {
	voters := knownVoters(f.rs, f.state)
	if f.state.Reach == cluster.Following || len(voters) == 0 {
		return false
	}
	left := 0
	for _, id := range voters {
		if c, exists := f.found.claims[id]; exists && c.Formatted {
			left++
		}
	}
	return left <= len(voters)/2
}

// recoverQuorum handles the missing PVC of a voter after a majority was lost. With an administrator's consent, it
// creates the PVC on which this voter starts a new quorum. The other voters are replaced once that has a leader.
func (r *Reconciler) recoverQuorum(ctx context.Context, f *facts, node specs.Node) error {
	p, name, directory := &f.problems, specs.ClaimName(f.rs, node.ID), f.lastDirectory(node.ID)
	for id, c := range f.found.claims {
		if c.Annotations[annotationRecovers] == "true" {
			p.add(hwv1alpha1.ReasonVolumeLost, "PVC %s is recreated when voter %d has recovered the quorum; the log of pod %s names the nodes that it waits for",
				name, id, specs.PodName(f.rs, id))
			return nil
		}
	}
	switch {
	case directory == "" || f.rs.Annotations[hwv1alpha1.AnnotationRecoverQuorum] != directory:
		p.add(hwv1alpha1.ReasonVolumeLost,
			"PVC %s is missing, and too few voters remain to elect a leader. Restore it, or annotate the ReplicaSet with %s=%s to start a new quorum; that loses metadata changes that no remaining node has",
			name, hwv1alpha1.AnnotationRecoverQuorum, directory)
		return nil
	case len(recoverySources(f, node.ID)) == 0:
		p.add(hwv1alpha1.ReasonVolumeLost, "PVC %s is missing and no other node has the cluster's metadata: restore it", name)
		return nil
	case node.Role.HoldsData() && !f.lossAccepted(node.ID) && recordsAtRisk(f, node.ID) != "":
		p.add(hwv1alpha1.ReasonVolumeLost, "PVC %s is missing and may have held the only in-sync copy of %s: restore it, or recover with another voter. %s",
			name, recordsAtRisk(f, node.ID), acceptLossAdvice(f, node.ID))
		return nil
	case f.found.pods[node.ID] != nil:
		p.add(hwv1alpha1.ReasonVolumeLost, "PVC %s is missing: delete pod %s to start the recovery of the quorum", name, specs.PodName(f.rs, node.ID))
		return nil
	}
	if err := r.checkCurrent(ctx, f.rs); err != nil {
		return err
	}
	made, err := r.createClaim(ctx, f, node, map[string]string{annotationRecovers: "true"})
	if made == nil {
		return err
	}
	return r.Events.Write(ctx, hwv1alpha1.KindReplicaSet, f.rs, report.Event{
		Reason: hwv1alpha1.EventQuorumRecoveryStarted, Warning: true, Key: made.DirectoryID.String(),
		Message: fmt.Sprintf("voter %d starts a new quorum from the most recent metadata on the remaining nodes", node.ID),
	})
}

// recordsAtRisk names the partitions that, by the last known metadata, have no in-sync copy on a remaining volume other
// than the broker's. It is empty if there are none.
func recordsAtRisk(f *facts, broker int32) string {
	if f.state.Image == nil {
		return "any of its partitions"
	}
	last := gate.Cluster{Image: f.state.Image, Nodes: map[ident.NodeID]gate.Node{}}
	for _, node := range f.nodes {
		if c, exists := f.found.claims[node.ID]; !exists || !c.DeletionTimestamp.IsZero() {
			last.Nodes[ident.NodeID(node.ID)] = gate.Node{Health: gate.Down}
		}
	}
	if only := gate.New(last).OnlyCopies(ident.NodeID(broker)); len(only) > 0 {
		return gate.Names(only)
	}
	return ""
}

// recoverySources returns the HTTP addresses of the other nodes that have a copy of the metadata.
func recoverySources(f *facts, recovering int32) (addresses []string) {
	for _, node := range f.nodes {
		if c, exists := f.found.claims[node.ID]; exists && node.ID != recovering && c.Formatted && c.DeletionTimestamp.IsZero() {
			addresses = append(addresses, address(f.rs, node.ID, specs.PortHTTP))
		}
	}
	return addresses
}

func recoveryArgument(f *facts, c claim) string {
	return recoveryFlag + strings.Join(recoverySources(f, c.NodeID), ",")
}

// recoverySourcesChanged reports whether a recovering voter waits for a node whose PVC has since been deleted, or
// ignores one that has been restored.
func recoverySourcesChanged(f *facts, c claim, pod *corev1.Pod) bool {
	return c.recovers() && !slices.ContainsFunc(pod.Spec.Containers, func(container corev1.Container) bool {
		return slices.Contains(container.Command, recoveryArgument(f, c))
	})
}

// finishRecovery removes annotationRecovers once the recovered voter is in the committed voter set.
func (r *Reconciler) finishRecovery(ctx context.Context, f *facts) error {
	for id, c := range f.found.claims {
		if c.Annotations[annotationRecovers] == "" || !c.Formatted || !f.confirmed() || !slices.Contains(f.state.Voters, voterOf(c.Identity)) {
			continue
		}
		changed := c.DeepCopy()
		delete(changed.Annotations, annotationRecovers)
		if _, err := r.patchClaim(ctx, verbAnnotate, &c, changed, &f.problems); err != nil {
			return err
		}
		f.found.claims[id] = c
	}
	return nil
}
