package observed

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxRackLength is the schema's limit. The API server would reject the whole status for a longer rack.
const maxRackLength = 255

// NodeStatuses describes each of Nodes, except for the field Removing. A value that is not known now keeps its stored
// value. The disruption gate and the status both use it, so that they agree on a node's health.
func NodeStatuses(snap Snapshot) []hwv1alpha1.NodeStatus {
	before := map[int32]hwv1alpha1.NodeStatus{}
	for _, node := range snap.RS.Status.Nodes {
		before[node.ID] = node
	}
	var all []hwv1alpha1.NodeStatus
	for _, node := range snap.Nodes {
		s := hwv1alpha1.NodeStatus{
			ID: node.ID, Pod: specs.PodName(snap.RS, node.ID), Role: node.Role, PodReady: IsReady(snap.Pods[node.ID]),
			DirectoryID: before[node.ID].DirectoryID, Formatted: before[node.ID].Formatted,
		}
		if c, has := snap.Claims[node.ID]; has {
			s.DirectoryID, s.Formatted = c.DirectoryID.String(), c.Formatted
		}
		if node.Role.HoldsData() {
			s.State = nodeState(snap.State, node.ID, before[node.ID].State)
			s.Rack = before[node.ID].Rack
			if rack := RackOf(snap.State.Image, node.ID); snap.State.Image != nil && len(rack) <= maxRackLength {
				s.Rack = rack
			}
			setRunningDefaults(&s, snap, before[node.ID])
		}
		setLogDir(&s, snap, before[node.ID])
		setMetadata(&s, snap.Metadata[node.ID], before[node.ID])
		setStartup(&s, snap, before[node.ID])
		all = append(all, s)
	}
	return all
}

func nodeState(state cluster.State, id int32, before hwv1alpha1.NodeState) hwv1alpha1.NodeState {
	if state.Image == nil {
		return before
	}
	return apiview.BrokerState(state.Image, id)
}

// setRunningDefaults copies the startup settings that a broker reported. Until it responds, the previous values stay.
func setRunningDefaults(next *hwv1alpha1.NodeStatus, snap Snapshot, before hwv1alpha1.NodeStatus) {
	reported := snap.Reports[next.ID].Defaults
	if reported == (nodeapi.Defaults{}) {
		next.Flush, next.ReplicaLagTimeMax = before.Flush, before.ReplicaLagTimeMax
		return
	}
	// The schema would reject the whole status for a policy that only a newer node knows.
	if flush := hwv1alpha1.FlushPolicy(reported.Flush); flush == hwv1alpha1.FlushAlways || flush == hwv1alpha1.FlushPageCache {
		next.Flush = flush
	}
	if reported.ReplicaLagTimeMaxMillis > 0 {
		next.ReplicaLagTimeMax = (time.Duration(reported.ReplicaLagTimeMaxMillis) * time.Millisecond).String()
	}
}

// setLogDir sets the state of a node's data directory. It is online for an unfenced broker and for a dedicated voter
// whose pod is ready. Without evidence, such as after a restart of the operator, the stored state stays.
func setLogDir(next *hwv1alpha1.NodeStatus, snap Snapshot, before hwv1alpha1.NodeStatus) {
	next.LogDir, next.LogDirReason = before.LogDir, before.LogDirReason
	if snap.State.Image == nil && next.Role.HoldsData() {
		return
	}
	works := next.State == hwv1alpha1.NodeUnfenced
	if !next.Role.HoldsData() {
		works = next.PodReady
	}
	if fact, offline := snap.Offline[next.ID]; offline {
		next.LogDir, next.LogDirReason = hwv1alpha1.LogDirOffline, knownReason(fact.Reason)
	} else if works {
		next.LogDir, next.LogDirReason = hwv1alpha1.LogDirOnline, ""
	}
}

// setMetadata sets how a node follows the metadata log. Until the node has reported, the stored values stay.
func setMetadata(next *hwv1alpha1.NodeStatus, reported cluster.NodeMetadata, before hwv1alpha1.NodeStatus) {
	next.Metadata, next.SnapshotInstall, next.LastSnapshotInstall = before.Metadata, before.SnapshotInstall, before.LastSnapshotInstall
	for _, install := range reported.Installs {
		if install.End != nil {
			next.LastSnapshotInstall = &hwv1alpha1.LastSnapshotInstallStatus{
				ID: install.ID.String(), SnapshotID: install.SnapshotID, Bytes: install.End.Bytes,
				StartedAt: seconds(install.StartedAt), EndedAt: seconds(install.End.At),
			}
		}
	}
	// A restarted node reports the same end again, which must not clear a later install.
	ended := next.LastSnapshotInstall != nil && (before.LastSnapshotInstall == nil || before.LastSnapshotInstall.ID != next.LastSnapshotInstall.ID)
	inProgress := reported.UnderWay()
	switch {
	case inProgress != nil:
		next.SnapshotInstall = &hwv1alpha1.SnapshotInstallStatus{
			ID: inProgress.ID.String(), SnapshotID: inProgress.SnapshotID, StartedAt: seconds(inProgress.StartedAt),
			ReceivedBytes: inProgress.Bytes, TotalBytes: inProgress.TotalBytes,
		}
		if n := len(inProgress.Failures); n > 0 {
			next.SnapshotInstall.LastFailure = inProgress.Failures[n-1].Reason
		} else if was := before.SnapshotInstall; was != nil && was.ID == next.SnapshotInstall.ID {
			next.SnapshotInstall.LastFailure = was.LastFailure
		}
	case ended || reported.Told == nodeapi.MetadataCurrent:
		next.SnapshotInstall = nil
	}
	switch {
	case next.SnapshotInstall != nil || reported.Told == nodeapi.MetadataBehind:
		next.Metadata = hwv1alpha1.MetadataBehind
	case reported.Told == nodeapi.MetadataCurrent:
		next.Metadata = hwv1alpha1.MetadataCurrent
	}
}

// seconds truncates a time as the API server does.
func seconds(t time.Time) metav1.Time { return metav1.NewTime(t.Truncate(time.Second)) }

// OfflineReasons are the values that the schema admits for a node's logDirReason, in the order in which messages list them.
var OfflineReasons = []string{nodeapi.DiskFull, nodeapi.ReadOnly, nodeapi.IOError, nodeapi.Unreadable}

// knownReason maps a reason from another node version to one that the schema admits.
func knownReason(reason string) string {
	if slices.Contains(OfflineReasons, reason) {
		return reason
	}
	return nodeapi.Unreadable
}
