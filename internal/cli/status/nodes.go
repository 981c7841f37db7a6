package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// maxMetadataLag is how long a node may go without reaching the end of the metadata log and still be Current.
	maxMetadataLag = 5 * time.Second
	// minFreePercent warns before a broker takes its data directory offline, which it does at 5% or less.
	minFreePercent = 10
)

// Values of Node.Metadata besides those of hwv1alpha1.NodeMetadata.
const (
	metadataLeader     = "Leader"
	metadataInstalling = "Installing"
)

// nodes describes the nodes of the spec and those that are still being removed, in ID order.
func nodes(o *observed, states []partitionstate.State) []Node {
	reported := map[int32]hwv1alpha1.NodeStatus{}
	for _, node := range specs.Nodes(o.rs) {
		reported[node.ID] = hwv1alpha1.NodeStatus{ID: node.ID, Role: node.Role, Pod: specs.PodName(o.rs, node.ID)}
	}
	for _, node := range o.rs.Status.Nodes {
		reported[node.ID] = node
	}
	list := make([]Node, len(reported))
	hosted := countByNode(states)
	for i, id := range slices.Sorted(maps.Keys(reported)) {
		list[i] = describeNode(o, reported[id])
		if c := hosted[id]; coversAll(o, states) {
			list[i].Leaders, list[i].Replicas, list[i].OutOfSync = &c.leaders, &c.replicas, &c.outOfSync
		}
	}
	return list
}

type replicaCounts struct{ leaders, replicas, outOfSync int }

func countByNode(states []partitionstate.State) map[int32]replicaCounts {
	byID := map[int32]replicaCounts{}
	for i := range states {
		s := &states[i]
		outOfSync := s.OutOfSync()
		for _, id := range s.Assignment {
			c := byID[id]
			c.replicas++
			if id == s.Leader {
				c.leaders++
			}
			if slices.Contains(outOfSync, id) {
				c.outOfSync++
			}
			byID[id] = c
		}
	}
	return byID
}

func describeNode(o *observed, reported hwv1alpha1.NodeStatus) Node {
	n := Node{
		ID: reported.ID, Role: reported.Role, Version: reported.Version, Broker: reported.State, Metadata: metadataState(o, reported),
		Pod: reported.Pod, Rack: reported.Rack, Disk: o.disks[reported.ID].Value,
		SnapshotInstall: reported.SnapshotInstall, MetadataLoad: reported.MetadataLoad, LogRecovery: reported.LogRecovery,
	}
	if o.metadata != nil && n.Role.HoldsData() {
		n.Broker = apiview.BrokerState(o.metadata.Image, n.ID)
	}
	var podDetail string
	pod := session.FindPod(o.pods, n.Pod)
	if o.podsErr == nil {
		n.PodState, podDetail = session.PodState(pod)
		n.Restarts = new(int32)
	}
	if o.podsErr == nil && pod != nil {
		n.Host, n.Zone = pod.Spec.NodeName, pod.Labels[corev1.LabelTopologyZone]
		if len(pod.Spec.Containers) > 0 {
			n.Image = pod.Spec.Containers[0].Image
		}
		for _, container := range pod.Status.ContainerStatuses {
			*n.Restarts += container.RestartCount
			if last := container.LastTerminationState.Terminated; last != nil && last.FinishedAt.After(n.LastExit) {
				n.LastExit = last.FinishedAt.UTC()
			}
		}
	}
	if symptoms := symptoms(o.rs, &n, reported, podDetail); len(symptoms) > 0 && (pod != nil || !reported.Removing) {
		n.Problem = fmt.Sprintf("Node %d (%s): %s.", n.ID, n.Pod, strings.TrimSuffix(strings.Join(symptoms, "; "), "."))
	}
	return n
}

func metadataState(o *observed, reported hwv1alpha1.NodeStatus) string {
	m := o.metadata
	if m == nil {
		switch {
		case quorum(o).Leader == reported.ID:
			return metadataLeader
		case reported.SnapshotInstall != nil:
			return metadataInstalling
		}
		return string(reported.Metadata)
	}
	current := func(r cluster.ReplicaState) bool {
		return r.ID == ident.NodeID(reported.ID) && r.Lag >= 0 && r.Lag <= maxMetadataLag
	}
	switch {
	case m.Leader == ident.NodeID(reported.ID):
		return metadataLeader
	case slices.ContainsFunc(m.Quorum.Voters, current) || slices.ContainsFunc(m.Quorum.Observers, current):
		return string(hwv1alpha1.MetadataCurrent)
	case reported.SnapshotInstall != nil:
		return metadataInstalling
	default:
		return string(hwv1alpha1.MetadataBehind)
	}
}

func symptoms(rs *resolved.ReplicaSet, n *Node, reported hwv1alpha1.NodeStatus, podDetail string) []string {
	var all []string
	if n.Role.HoldsData() && n.Broker != hwv1alpha1.NodeUnfenced {
		all = append(all, "the broker is "+string(cmp.Or(n.Broker, hwv1alpha1.NodeUnregistered)))
	}
	if reported.LogDir == hwv1alpha1.LogDirOffline {
		all = append(all, fmt.Sprintf("its data directory is offline (%s)", reported.LogDirReason))
	}
	if n.Disk != nil && n.Disk.almostFull(rs.Spec.Storage.Size.Value()) {
		all = append(all, fmt.Sprintf("its volume is %d%% full, so raise spec.storage.size or lower retention", n.Disk.percent()))
	}
	switch n.Metadata {
	case metadataInstalling:
		all = append(all, "it is installing a metadata snapshot"+stall(reported.SnapshotInstall.StartupProgress))
	case string(hwv1alpha1.MetadataBehind):
		all = append(all, "it is behind the metadata log")
	}
	if l := reported.MetadataLoad; l != nil && !l.Complete && n.Broker != hwv1alpha1.NodeUnfenced {
		all = append(all, "it is loading its metadata"+stall(l.StartupProgress))
	}
	if r := reported.LogRecovery; r != nil && r.RemainingLogs > 0 && n.Broker != hwv1alpha1.NodeUnfenced {
		all = append(all, fmt.Sprintf("it has %s left to recover", session.Count(r.RemainingLogs, "log"))+stall(r.StartupProgress))
	}
	switch {
	case n.PodState == "" || n.PodState == session.PodReady:
	case podDetail != "":
		all = append(all, fmt.Sprintf("its pod is %s: %s", n.PodState, podDetail))
	default:
		all = append(all, "its pod is "+n.PodState)
	}
	return all
}

func stall(p hwv1alpha1.StartupProgress) string {
	if !p.Stalled {
		return ""
	}
	return ", with no progress since " + p.LastProgressAt.UTC().Format(time.RFC3339)
}

// almostFull measures free space against the requested size if the volume is part of a larger file system.
func (d *Disk) almostFull(requestedBytes int64) bool {
	return d.TotalBytes-d.UsedBytes < min(d.TotalBytes, requestedBytes)/100*minFreePercent
}

func (d *Disk) percent() int { return int(100 * float64(d.UsedBytes) / float64(d.TotalBytes)) }
