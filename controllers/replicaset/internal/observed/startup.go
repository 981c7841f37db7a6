package observed

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

const (
	// StallAfter is how long a node's StartupWork may report no progress. With the 10 s between samples
	// and StartupPoll, a stall is in the status within 1 minute.
	StallAfter = 40 * time.Second
	// StartupPoll is the time between checks for a stall, which no watch reports.
	StartupPoll = 5 * time.Second
	// toleratedRestarts is how often a download may start over, as after an election, and still count as progress.
	toleratedRestarts = 2
)

// setStartup sets the progress of a node's StartupWork. It must follow setMetadata. Until the node has reported, the
// stored values stay.
func setStartup(next *hwv1alpha1.NodeStatus, snap Snapshot, before hwv1alpha1.NodeStatus) {
	if next.SnapshotInstall != nil {
		next.SnapshotInstall = snap.installProgress(*next.SnapshotInstall, before.SnapshotInstall, next.ID)
	}
	pod := snap.Pods[next.ID]
	if _, running := runningSince(pod); !running || next.PodReady || ContainerStatus(pod).Ready {
		return
	}
	next.MetadataLoad = snap.loadProgress(before.MetadataLoad, next.ID)
	if next.State == hwv1alpha1.NodeFenced {
		next.LogRecovery = snap.recoveryProgress(before.LogRecovery, next.ID)
	}
}

func (snap Snapshot) installProgress(is hwv1alpha1.SnapshotInstallStatus, before *hwv1alpha1.SnapshotInstallStatus, id int32) *hwv1alpha1.SnapshotInstallStatus {
	var was hwv1alpha1.SnapshotInstallStatus
	if before != nil && before.ID == is.ID {
		was = *before
	}
	is.LogEndOffset, is.Restarts, is.MaxReceivedBytes = was.LogEndOffset, was.Restarts, max(was.MaxReceivedBytes, is.ReceivedBytes)
	if sample := snap.Metadata[id].Startup; sample != nil {
		is.LogEndOffset = max(is.LogEndOffset, sample.MetadataEndOffset)
	}
	pod := snap.Pods[id]
	if pod != nil && pod.CreationTimestamp.After(was.LastProgressAt.Time) {
		is.Restarts = 0 // The install outlives a pod, whose replacement may have removed the cause.
	} else if is.ReceivedBytes < was.ReceivedBytes {
		is.Restarts++
	}
	receiving := is.ReceivedBytes > 0 && is.ReceivedBytes != was.ReceivedBytes
	advanced := receiving && (is.Restarts <= toleratedRestarts || is.ReceivedBytes > was.MaxReceivedBytes) || is.LogEndOffset > was.LogEndOffset
	is.StartupProgress = snap.progress(was.StartupProgress, advanced, pod)
	return &is
}

func (snap Snapshot) loadProgress(before *hwv1alpha1.MetadataLoadStatus, id int32) *hwv1alpha1.MetadataLoadStatus {
	was := ptr.Deref(before, hwv1alpha1.MetadataLoadStatus{})
	is := was
	switch sample := snap.Metadata[id].Startup; {
	case sample != nil && sample.LoadingMetadata:
		is.ReadBytes, is.Complete = sample.MetadataReadBytes, false
	case before == nil:
		return nil
	case sample != nil:
		is.Complete = true
	}
	is.StartupProgress = snap.progress(was.StartupProgress, is != was, snap.Pods[id])
	is.Stalled = is.Stalled && !is.Complete
	return &is
}

func (snap Snapshot) recoveryProgress(before *hwv1alpha1.LogRecoveryStatus, id int32) *hwv1alpha1.LogRecoveryStatus {
	was := ptr.Deref(before, hwv1alpha1.LogRecoveryStatus{})
	is := was
	if sample := snap.Metadata[id].Startup; sample != nil {
		is.RemainingLogs, is.RemainingBytes = sample.RemainingLogs, sample.RemainingBytes
	}
	if is == (hwv1alpha1.LogRecoveryStatus{}) {
		return nil
	}
	is.StartupProgress = snap.progress(was.StartupProgress, is != was, snap.Pods[id])
	is.Stalled = is.Stalled && is.RemainingLogs > 0
	return &is
}

// progress returns the successor of p. Time during which the container did not run, or before the operator connected to
// the quorum, does not count towards a stall.
func (snap Snapshot) progress(p hwv1alpha1.StartupProgress, advanced bool, pod *corev1.Pod) hwv1alpha1.StartupProgress {
	if advanced || p.LastProgressAt.IsZero() {
		return hwv1alpha1.StartupProgress{LastProgressAt: snap.Timestamp()}
	}
	started, running := runningSince(pod)
	since := slices.MaxFunc([]time.Time{p.LastProgressAt.Time, started, snap.State.Since}, time.Time.Compare)
	p.Stalled = p.Stalled || running && snap.Now.Sub(since) >= StallAfter
	return p
}

// runningSince returns when the node's container started, if it is running and the pod is not terminating.
func runningSince(pod *corev1.Pod) (started time.Time, running bool) {
	if IsLive(pod) {
		if container := ContainerStatus(pod); container != nil && container.State.Running != nil {
			return container.State.Running.StartedAt.Time, true
		}
	}
	return time.Time{}, false
}

// StartupWork describes what a node must finish before it can become ready, or is empty.
func StartupWork(node hwv1alpha1.NodeStatus) string {
	switch {
	case node.SnapshotInstall != nil:
		return "installing a metadata snapshot"
	case node.MetadataLoad != nil && !node.MetadataLoad.Complete:
		return "loading its metadata"
	case node.LogRecovery != nil && node.LogRecovery.RemainingLogs > 0:
		return "recovering its logs"
	}
	return ""
}

// Advancing reports whether a node's StartupWork is progressing, or was within BrokenAfter.
func Advancing(node hwv1alpha1.NodeStatus, now time.Time) bool {
	recent := func(t metav1.Time) bool { return now.Sub(t.Time) <= BrokenAfter }
	install, installed, load, recovery := node.SnapshotInstall, node.LastSnapshotInstall, node.MetadataLoad, node.LogRecovery
	return install != nil && (!install.Stalled || recent(install.LastProgressAt)) ||
		installed != nil && recent(installed.EndedAt) ||
		load != nil && (!load.Complete && !load.Stalled || recent(load.LastProgressAt)) ||
		recovery != nil && (recovery.RemainingLogs > 0 && !recovery.Stalled || recent(recovery.LastProgressAt))
}
