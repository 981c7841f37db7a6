//go:build ignore

package replicaset

import (
	"cmp"
	"context"
	"fmt"
	"maps"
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

// A disruption takes at least two reconciliations. The first records it in the status and closes the
// PodDisruptionBudget. The second finds it pending, reads the budget and the pods from the API server, consults the
// gate again and deletes the pod. The record stays until the node has rejoined.

// isPending reports whether the pod of a recorded disruption has not been deleted yet.
func isPending(d hwv1alpha1.Disruption, pods map[int32]*corev1.Pod) bool {
	return isLive(pods[d.NodeID]) && string(pods[d.NodeID].UID) == d.PodUID
}

func disruptionOf(all []hwv1alpha1.Disruption, id int32) *hwv1alpha1.Disruption {
	if i := slices.IndexFunc(all, func(d hwv1alpha1.Disruption) bool { return d.NodeID == id }); i >= 0 {
		return &all[i]
	}
	return nil
}

// record adds a disruption of the node's current pod, and reports whether the status already has it.
func (f *facts) record(id int32, reason hwv1alpha1.DisruptionReason) (persisted bool) {
	d := hwv1alpha1.Disruption{NodeID: id, Reason: reason, StartedAt: f.now}
	if pod := f.found.pods[id]; pod != nil {
		d.PodUID = string(pod.UID)
	}
	if stored := disruptionOf(f.rs.Status.Disruptions, id); stored != nil && stored.PodUID == d.PodUID {
		d.StartedAt, persisted = stored.StartedAt, true
	}
	all := slices.DeleteFunc(f.ops.disruptions, func(other hwv1alpha1.Disruption) bool { return other.NodeID == id })
	f.ops.disruptions = append(all, d)
	slices.SortFunc(f.ops.disruptions, func(a, b hwv1alpha1.Disruption) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return persisted
}

// finishDisruptions keeps only the disruptions of nodes that are not fully back. A pending one is recorded again if it
// is still wanted. It adds pods that something else has deleted.
func (o *operator) finishDisruptions(ctx context.Context) {
	f := o.f
	o.elections = map[int32]string{}
	f.ops.disruptions = slices.DeleteFunc(f.ops.disruptions, func(d hwv1alpha1.Disruption) bool {
		if _, exists := f.node(d.NodeID); !exists {
			return true
		}
		awaited := o.awaited(d.NodeID)
		if isPending(d, f.found.pods) {
			return awaited == "" // It may have replaced the record of a node that is still rejoining.
		}
		if awaited == "" {
			awaited = o.awaitedLeaderships(ctx, ident.NodeID(d.NodeID))
			o.elections[d.NodeID] = awaited
		}
		if awaited != "" && d.Reason != hwv1alpha1.DisruptionScaleDown {
			f.ops.reportRejoining(d.NodeID, awaited)
		}
		return awaited == ""
	})
	// A broker that fails between two steps starts over.
	maps.DeleteFunc(o.past.unelected, func(broker ident.NodeID, _ int) bool { return o.elections[int32(broker)] == "" })
	for _, node := range f.nodes {
		if f.podDeleted(node.ID) && disruptionOf(f.ops.disruptions, node.ID) == nil {
			f.record(node.ID, hwv1alpha1.DisruptionPodDeleted)
			f.ops.reportRejoining(node.ID, o.awaited(node.ID))
		}
	}
}

// podDeleted reports whether the node's pod is terminating, or is gone although the status has it as ready. The latter
// happens when a drain evicts the operator together with the pod.
func (f *facts) podDeleted(id int32) bool {
	if pod := f.found.pods[id]; pod != nil {
		return !isLive(pod)
	}
	return slices.ContainsFunc(f.rs.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == id && n.PodReady })
}

// awaited completes the sentence "waiting for ..." for a node that is not fully back, and is empty otherwise.
func (o *operator) awaited(id int32) string {
	f := o.f
	pod, name := f.found.pods[id], specs.PodName(f.rs, id)
	node, _ := f.node(id)
	switch {
	case pod == nil:
		return "pod " + name + " to be created"
	case !isLive(pod):
		return "pod " + name + " to terminate"
	case o.view.health[id] != gate.Up:
		return "pod " + name + " to become ready"
	case f.warmingFor(id) > 0:
		return fmt.Sprintf("pod %s to be ready for %s (updateStrategy.minReadySeconds)", name, f.minReady)
	case !f.confirmed():
		return "a quorum leader"
	case node.Role.Votes() && !f.quorum.CaughtUp(voterOf(f.found.claims[id].Identity)):
		return fmt.Sprintf("voter %d to catch up with the metadata log", id)
	}
	broker := ident.NodeID(id)
	for _, r := range o.view.Hosted(broker) {
		if r.Leader != ident.NoNode && !slices.Contains(r.ISR, broker) && !slices.Contains(r.Adding, broker) && !r.Corrupt(broker) {
			return fmt.Sprintf("broker %d to rejoin the ISR of partition %s", id, r)
		}
	}
	return o.elections[id]
}

func refOf(r gate.Replica) cluster.PartitionRef {
	return cluster.PartitionRef{Topic: r.Topic, Index: r.Index}
}

// warnOfOutages emits a warning for each new disruption that the topology cannot tolerate.
func (o *operator) warnOfOutages(ctx context.Context) error {
	var events []report.Event
	for _, d := range o.f.ops.disruptions {
		if stored := disruptionOf(o.f.rs.Status.Disruptions, d.NodeID); stored != nil && stored.PodUID == d.PodUID {
			continue
		}
		if outages := o.view.Outages(ident.NodeID(d.NodeID)); len(outages) > 0 {
			events = append(events, report.Event{
				Reason: hwv1alpha1.EventOutageExpected, Warning: true, Key: cmp.Or(d.PodUID, fmt.Sprint(d.NodeID, d.StartedAt.Unix())),
				Message: fmt.Sprintf("while node %d is down, %s", d.NodeID, strings.Join(outages, ", and ")),
			})
		}
	}
	return o.Events.Write(ctx, hwv1alpha1.KindReplicaSet, o.f.rs, events...)
}
