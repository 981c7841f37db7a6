package status

import (
	"fmt"
	"time"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// stallEvents reports a snapshot install, metadata load or log recovery that has stopped making progress, once per stall.
func stallEvents(was, node hwv1alpha1.NodeStatus) (all []report.Event) {
	warn := func(reason string, p hwv1alpha1.StartupProgress, work, remedy string) {
		all = append(all, report.Event{
			Reason: reason, Warning: true, Key: fmt.Sprintf("%d/%d", node.ID, p.LastProgressAt.Unix()),
			Message: fmt.Sprintf("node %d (pod %s) has %s in %s; check %s", node.ID, node.Pod, stallText(p), work, remedy),
		})
	}
	if i := node.SnapshotInstall; i != nil && i.Stalled && !ptr.Deref(was.SnapshotInstall, hwv1alpha1.SnapshotInstallStatus{}).Stalled {
		warn(hwv1alpha1.EventSnapshotInstallStalled, i.StartupProgress,
			fmt.Sprintf("installing metadata snapshot %s, %s", i.SnapshotID, receivedText(i)), "its connection to the quorum leader and its disk")
	}
	if l := node.MetadataLoad; l != nil && l.Stalled && !ptr.Deref(was.MetadataLoad, hwv1alpha1.MetadataLoadStatus{}).Stalled {
		warn(hwv1alpha1.EventMetadataLoadStalled, l.StartupProgress,
			"loading its metadata, after reading "+size(l.ReadBytes), "its disk, its CPU limit and its connection to the quorum leader")
	}
	if r := node.LogRecovery; r != nil && r.Stalled && !ptr.Deref(was.LogRecovery, hwv1alpha1.LogRecoveryStatus{}).Stalled {
		warn(hwv1alpha1.EventLogRecoveryStalled, r.StartupProgress,
			fmt.Sprintf("recovering its logs, of which %d with %s remain", r.RemainingLogs, size(r.RemainingBytes)), "its disk and its CPU limit")
	}
	return all
}

func stallText(p hwv1alpha1.StartupProgress) string {
	return "reported no progress since " + p.LastProgressAt.UTC().Format(time.RFC3339)
}
