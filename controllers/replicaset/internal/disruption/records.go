package disruption

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/leaders"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Records lists the nodes that are about to be stopped or have not fully rejoined. It is immutable.
type Records struct {
	// all has at most one entry per node, ordered by node ID.
	all []hwv1alpha1.Disruption
	// elections has the results of awaitedLeaderships, by broker.
	elections map[int32]string
}

// All returns the value for status.disruptions. Do not modify it.
func (r Records) All() []hwv1alpha1.Disruption { return r.all }

// Of returns the node's disruption, or nil.
func (r Records) Of(id int32) *hwv1alpha1.Disruption { return disruptionOf(r.all, id) }

// Memory is what Refresh keeps between reconciliations. The zero value is ready for use.
type Memory struct {
	// unelected is how many preferred leaderships each rejoining broker lacked before its last step of elections.
	unelected map[ident.NodeID]int
}

// IsPending reports whether the pod of a recorded disruption has not been deleted yet.
func IsPending(d hwv1alpha1.Disruption, pods map[int32]*corev1.Pod) bool {
	return observed.IsLive(pods[d.NodeID]) && string(pods[d.NodeID].UID) == d.PodUID
}

func disruptionOf(all []hwv1alpha1.Disruption, id int32) *hwv1alpha1.Disruption {
	if i := slices.IndexFunc(all, func(d hwv1alpha1.Disruption) bool { return d.NodeID == id }); i >= 0 {
		return &all[i]
	}
	return nil
}

// With returns r with a disruption of the node's current pod. The caller may delete the pod only if persisted is true,
// which means that the stored status already has the disruption.
func (r Records) With(snap observed.Snapshot, id int32, reason hwv1alpha1.DisruptionReason) (_ Records, persisted bool) {
	d := hwv1alpha1.Disruption{NodeID: id, Reason: reason, StartedAt: snap.Timestamp()}
	if pod := snap.Pods[id]; pod != nil {
		d.PodUID = string(pod.UID)
	}
	if stored := disruptionOf(snap.RS.Status.Disruptions, id); stored != nil && stored.PodUID == d.PodUID {
		d.StartedAt, persisted = stored.StartedAt, true
	}
	all := slices.DeleteFunc(slices.Clone(r.all), func(other hwv1alpha1.Disruption) bool { return other.NodeID == id })
	r.all = append(all, d)
	slices.SortFunc(r.all, func(a, b hwv1alpha1.Disruption) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return r, persisted
}

// Refresh returns the stored disruptions of nodes that are not fully back, and adds pods that something else has
// deleted. It elects the preferred leaders of brokers that have rejoined.
//
// It drops a pending disruption of a healthy node. An operation that still needs it must record it again with With.
func Refresh(ctx context.Context, notes *findings.Log, memory *Memory, snap observed.Snapshot, view View) Records {
	r := Records{all: slices.Clone(snap.RS.Status.Disruptions), elections: map[int32]string{}}
	r.all = slices.DeleteFunc(r.all, func(d hwv1alpha1.Disruption) bool {
		if _, exists := snap.Node(d.NodeID); !exists {
			return true
		}
		awaited := r.Awaited(view, d.NodeID)
		if IsPending(d, snap.Pods) {
			return awaited == "" // It may have replaced the record of a node that is still rejoining.
		}
		if awaited == "" {
			awaited = awaitedLeaderships(ctx, notes, memory, snap, view, ident.NodeID(d.NodeID))
			r.elections[d.NodeID] = awaited
		}
		if awaited != "" && d.Reason != hwv1alpha1.DisruptionScaleDown {
			reportRejoining(notes, d.NodeID, awaited)
		}
		return awaited == ""
	})
	// A broker that fails between two steps starts over.
	maps.DeleteFunc(memory.unelected, func(broker ident.NodeID, _ int) bool { return r.elections[int32(broker)] == "" })
	for _, node := range snap.Nodes {
		if podDeleted(snap, node.ID) && r.Of(node.ID) == nil {
			r, _ = r.With(snap, node.ID, hwv1alpha1.DisruptionPodDeleted)
			reportRejoining(notes, node.ID, r.Awaited(view, node.ID))
		}
	}
	return r
}

// podDeleted reports whether the node's pod is terminating, or is gone although the status has it as ready. The latter
// happens when a drain evicts the operator together with the pod.
func podDeleted(snap observed.Snapshot, id int32) bool {
	if pod := snap.Pods[id]; pod != nil {
		return !observed.IsLive(pod)
	}
	return slices.ContainsFunc(snap.RS.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == id && n.PodReady })
}

// Awaited completes the sentence "waiting for ..." for a node that is not fully back, and is empty otherwise.
func (r Records) Awaited(view View, id int32) string {
	snap := view.snapshot
	pod, name := snap.Pods[id], specs.PodName(snap.RS, id)
	node, _ := snap.Node(id)
	switch {
	case pod == nil:
		return "pod " + name + " to be created"
	case !observed.IsLive(pod):
		return "pod " + name + " to terminate"
	case view.Health[id] != gate.Up && observed.UnmetGate(pod) != "":
		return "readiness gate " + observed.UnmetGate(pod) + " of pod " + name
	case view.Gated(ident.NodeID(id)) && snap.Unrouted[id]:
		return fmt.Sprintf("a working route to broker %d", id)
	case view.Gated(ident.NodeID(id)):
		return fmt.Sprintf("broker %d to report that it accepts OIDC tokens on port %d", id, view.awaitingKeys[id])
	case view.Health[id] != gate.Up:
		if cause := cmp.Or(observed.StuckOn(pod), view.StartupWork(id)); cause != "" {
			return fmt.Sprintf("pod %s to become ready (%s)", name, cause)
		}
		return "pod " + name + " to become ready"
	case snap.WarmingFor(id) > 0:
		return fmt.Sprintf("pod %s to be ready for %s (updateStrategy.minReadySeconds)", name, snap.MinReady)
	case !snap.Confirmed():
		return "a quorum leader"
	case node.Role.Votes() && !snap.Quorum.CaughtUp(observed.VoterOf(snap.Claims[id].Identity)):
		return fmt.Sprintf("voter %d to catch up with the metadata log", id)
	}
	broker := ident.NodeID(id)
	for _, p := range view.Hosted(broker) {
		if p.AwaitsRestore {
			continue
		}
		if p.Leader != ident.NoNode && !slices.Contains(p.ISR, broker) && !slices.Contains(p.Adding, broker) && !p.Corrupt(broker) {
			return fmt.Sprintf("broker %d to rejoin the ISR of partition %s", id, p)
		}
	}
	return r.elections[id]
}

// WarnOfOutages emits a warning for each new disruption that the topology cannot tolerate.
func WarnOfOutages(ctx context.Context, api *kube.API, snap observed.Snapshot, view View, r Records) error {
	var events []report.Event
	for _, d := range r.all {
		if stored := disruptionOf(snap.RS.Status.Disruptions, d.NodeID); stored != nil && stored.PodUID == d.PodUID {
			continue
		}
		if outages := view.Outages(ident.NodeID(d.NodeID)); len(outages) > 0 {
			events = append(events, report.Event{
				Reason: hwv1alpha1.EventOutageExpected, Warning: true, Key: cmp.Or(d.PodUID, fmt.Sprint(d.NodeID, d.StartedAt.Unix())),
				Message: fmt.Sprintf("while node %d is down, %s", d.NodeID, strings.Join(outages, ", and ")),
			})
		}
	}
	return api.Record(ctx, events...)
}

// awaitedLeaderships elects the next preferred leaders of a broker that has rejoined. It completes the sentence
// "waiting for ...", and is empty after the last step.
func awaitedLeaderships(ctx context.Context, notes *findings.Log, memory *Memory, snap observed.Snapshot, view View, broker ident.NodeID) string {
	awaited := fmt.Sprintf("broker %d to regain its preferred leaderships", broker)
	unelected, err := leaders.ElectStep(ctx, notes, snap.Maintenance, leaders.Preferring(snap, view.Gate, broker), memory.unelected[broker])
	if memory.unelected == nil {
		memory.unelected = map[ident.NodeID]int{}
	}
	memory.unelected[broker] = unelected
	switch {
	case err != nil:
		return awaited + ": " + findings.ErrorText(err)
	case unelected > 0:
		return awaited
	}
	return ""
}

func reportRejoining(notes *findings.Log, id int32, awaited string) {
	notes.Report(hwv1alpha1.ReasonNodesRejoining, fmt.Sprintf("Restarting %d", id), "waiting for %s", awaited)
}
