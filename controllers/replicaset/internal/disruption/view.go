package disruption

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// View is the disruption gate for one Snapshot. Without confirmed metadata, the gate has no image and lists no replicas.
type View struct {
	*gate.Gate
	// Health has an entry for each of the Snapshot's Nodes.
	Health   map[int32]gate.Health
	nodes    map[int32]hwv1alpha1.NodeStatus
	snapshot observed.Snapshot
	// awaitingKeys is the result of Snapshot.AwaitingKeys.
	awaitingKeys map[int32]int32
}

// NewView builds the gate. step is the voter change that this reconciliation has requested, which snap does not show yet.
func NewView(snap observed.Snapshot, step voters.Step) View {
	c := gate.Cluster{
		DefaultMinISR: specs.MinInSyncReplicas(snap.RS), WantedVoters: int(snap.RS.Spec.Quorum.Voters),
		Nodes: map[ident.NodeID]gate.Node{},
	}
	health, nodes := map[int32]gate.Health{}, map[int32]hwv1alpha1.NodeStatus{}
	gated, awaitingKeys := map[int32]bool{}, snap.AwaitingKeys()
	for _, node := range observed.NodeStatuses(snap) {
		health[node.ID], nodes[node.ID] = healthOf(snap.Pods[node.ID], node, snap.Now), node
		if observed.IsLive(snap.Pods[node.ID]) && snap.Claims[node.ID].Recovers() {
			health[node.ID] = gate.Broken // It does nothing but wait for other nodes.
		}
		if health[node.ID] == gate.Down && observed.UnmetGate(snap.Pods[node.ID]) != "" {
			node.PodReady = true
			gated[node.ID] = healthOf(snap.Pods[node.ID], node, snap.Now) == gate.Up
		}
		if health[node.ID] == gate.Up && (awaitingKeys[node.ID] != 0 || snap.Unrouted[node.ID]) {
			health[node.ID], gated[node.ID] = gate.Down, true
		}
	}
	for id, pod := range snap.Pods {
		c.Nodes[ident.NodeID(id)] = gate.Node{Pod: pod.UID, Health: health[id], Gated: gated[id], VolumeDeleted: snap.VolumeDeleted(id), LossAccepted: snap.LossAccepted(id)}
	}
	for _, node := range snap.Nodes {
		if snap.Pods[node.ID] == nil {
			c.Nodes[ident.NodeID(node.ID)] = gate.Node{Health: gate.Down}
		}
	}
	if snap.Confirmed() {
		c.Image = snap.State.Image
		for _, v := range snap.State.Voters {
			c.Voters = append(c.Voters, gate.Voter{ID: v.ID, CaughtUp: snap.Quorum.CaughtUp(v)})
		}
		c.ChangingVoters = changingVoters(snap, step)
	}
	return View{gate.New(c), health, nodes, snap, awaitingKeys}
}

// changingVoters returns the committed, appended and requested voters if those sets may differ.
func changingVoters(snap observed.Snapshot, step voters.Step) (ids []ident.NodeID) {
	all := slices.Clone(snap.State.Voters)
	for _, v := range snap.Quorum.Voters {
		if !slices.Contains(all, v.Voter) {
			all = append(all, v.Voter)
		}
	}
	if step.Add != nil {
		all = append(all, *step.Add)
	}
	if len(all) == len(snap.State.Voters) && len(all) == len(snap.Quorum.Voters) && step.Remove == nil {
		return nil
	}
	for _, v := range all {
		ids = append(ids, v.ID)
	}
	return ids
}

// Available reports whether a node is up and has been ready for minReadySeconds.
func (v View) Available(id int32) bool {
	return v.Health[id] == gate.Up && v.snapshot.WarmingFor(id) == 0
}

// Advancing reports whether a node is down only until StartupWork that makes progress has ended.
func (v View) Advancing(id int32) bool {
	return v.Health[id] == gate.Down && observed.Advancing(v.nodes[id], v.snapshot.Now)
}

// StartupWork is observed.StartupWork of a node.
func (v View) StartupWork(id int32) string { return observed.StartupWork(v.nodes[id]) }

// StartupRecheck returns when to check for a stall, or 0 if no node can stall.
func (v View) StartupRecheck() time.Duration {
	for id := range v.nodes {
		if v.StartupWork(id) != "" {
			return observed.StartupPoll
		}
	}
	return 0
}

// healthOf classifies a node for the gate.
func healthOf(pod *corev1.Pod, node hwv1alpha1.NodeStatus, now time.Time) gate.Health {
	if !observed.IsLive(pod) {
		return gate.Down
	}
	serving := node.State == hwv1alpha1.NodeUnfenced
	if node.PodReady {
		if node.Role.HoldsData() && !serving || node.LogDir == hwv1alpha1.LogDirOffline || node.Metadata == hwv1alpha1.MetadataBehind {
			return gate.Down
		}
		return gate.Up
	}
	// The container status comes from the kubelet. The Ready condition also turns false when only the kubelet is
	// unreachable, while the node keeps serving.
	container := observed.ContainerStatus(pod)
	switch {
	case pod.Status.Phase == corev1.PodPending || observed.HasEnded(pod):
		return gate.Broken
	case container == nil:
		return gate.Down
	case container.State.Running == nil:
		return gate.Broken
	case !container.Ready && !serving && now.Sub(container.State.Running.StartedAt.Time) > observed.BrokenAfter && !observed.Advancing(node, now):
		return gate.Broken
	}
	return gate.Down
}
