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
	// StallAfter is how long a snapshot install or log recovery may report no progress. With the 10 s between samples
	// and StartupPoll, a stall is in the status within 1 minute.
	StallAfter = 40 * time.Second
	// StartupPoll is the time between checks for a stall, which no watch reports.
	StartupPoll = 5 * time.Second
)

// setStartup sets the progress of a node's snapshot install and log recovery. It must follow setMetadata. Until the node
// has reported, the stored values stay.
func setStartup(next *hwv1alpha1.NodeStatus, snap Snapshot, before hwv1alpha1.NodeStatus) {
	reported, pod := snap.Metadata[next.ID], snap.Pods[next.ID]
	if next.SnapshotInstall != nil {
		is, was := *next.SnapshotInstall, hwv1alpha1.SnapshotInstallStatus{}
		if before.SnapshotInstall != nil && before.SnapshotInstall.ID == is.ID {
			was = *before.SnapshotInstall
		}
		if is.LogEndOffset = was.LogEndOffset; reported.Startup != nil {
			is.LogEndOffset = reported.Startup.MetadataEndOffset
		}
		advanced := is.ReceivedBytes > 0 && is.ReceivedBytes != was.ReceivedBytes || is.LogEndOffset > was.LogEndOffset
		is.StartupProgress = snap.progress(was.StartupProgress, advanced, pod)
		next.SnapshotInstall = &is
	}

	if _, running := runningSince(pod); !running || next.PodReady || next.State != hwv1alpha1.NodeFenced {
		return
	}
	was := ptr.Deref(before.LogRecovery, hwv1alpha1.LogRecoveryStatus{})
	is := was
	if sample := reported.Startup; sample != nil {
		is.RemainingLogs, is.RemainingBytes = sample.RemainingLogs, sample.RemainingBytes
	}
	if is != (hwv1alpha1.LogRecoveryStatus{}) {
		is.StartupProgress = snap.progress(was.StartupProgress, is != was, pod)
		is.Stalled = is.Stalled && is.RemainingLogs > 0
		next.LogRecovery = &is
	}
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
	case node.LogRecovery != nil && node.LogRecovery.RemainingLogs > 0:
		return "recovering its logs"
	}
	return ""
}

// Advancing reports whether a node's snapshot install or log recovery is progressing, or was within BrokenAfter.
func Advancing(node hwv1alpha1.NodeStatus, now time.Time) bool {
	recent := func(t metav1.Time) bool { return now.Sub(t.Time) <= BrokenAfter }
	install, installed, recovery := node.SnapshotInstall, node.LastSnapshotInstall, node.LogRecovery
	return install != nil && (!install.Stalled || recent(install.LastProgressAt)) ||
		installed != nil && recent(installed.EndedAt) ||
		recovery != nil && (recovery.RemainingLogs > 0 && !recovery.Stalled || recent(recovery.LastProgressAt))
}
