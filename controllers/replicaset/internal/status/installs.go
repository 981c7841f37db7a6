package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
)

// listedInstalls bounds the nodes that a message names.
const listedInstalls = 6

// setSnapshotInstalling lists the nodes that are installing a metadata snapshot, with their progress.
func setSnapshotInstalling(c *report.Conditions, in Input, nodes []hwv1alpha1.NodeStatus) {
	const condition = hwv1alpha1.ReplicaSetSnapshotInstalling
	var texts []string
	reason, unchanged := hwv1alpha1.ReasonInstalling, true
	for _, node := range nodes {
		reported := in.Metadata[node.ID]
		unchanged = unchanged && reported.UnderWay() == nil && equality.Semantic.DeepEqual(node.SnapshotInstall, nodeOf(&in.RS.Status, node.ID).SnapshotInstall)
		if install := node.SnapshotInstall; install != nil {
			texts = append(texts, fmt.Sprintf("node %d (pod %s): snapshot %s, %s", node.ID, node.Pod, install.SnapshotID, progressText(install, reported.UnderWay())))
			if install.Stalled {
				reason = hwv1alpha1.ReasonInstallStalled
			}
		}
	}
	if len(texts) == 0 {
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNoInstall, "")
		return
	}
	// A restarted operator does not know the rates until the nodes have reported.
	if unchanged && meta.IsStatusConditionTrue(in.RS.Status.Conditions, condition) {
		c.Keep(condition)
		return
	}
	if more := len(texts) - listedInstalls; more > 0 {
		texts = append(texts[:listedInstalls], fmt.Sprintf("and %d more", more))
	}
	c.Set(condition, metav1.ConditionTrue, reason, strings.Join(texts, "; "))
}

// nodeOf returns the zero value if the status does not have the node.
func nodeOf(s *hwv1alpha1.ReplicaSetStatus, id int32) hwv1alpha1.NodeStatus {
	if i := slices.IndexFunc(s.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == id }); i >= 0 {
		return s.Nodes[i]
	}
	return hwv1alpha1.NodeStatus{}
}

// progressText describes the progress of an install. reported may be nil.
func progressText(install *hwv1alpha1.SnapshotInstallStatus, reported *cluster.Install) string {
	text := receivedText(install)
	if install.Stalled {
		text += ", " + stallText(install.StartupProgress)
	} else if reported != nil && reported.BytesPerSecond > 0 {
		text += fmt.Sprintf(", %s/s", size(reported.BytesPerSecond))
	}
	if install.LastFailure != "" {
		text += ", restarted after " + install.LastFailure
	}
	return text
}

func receivedText(install *hwv1alpha1.SnapshotInstallStatus) string {
	if install.TotalBytes == 0 {
		return size(install.ReceivedBytes) + " received"
	}
	return fmt.Sprintf("%s of %s (%d%%)", size(install.ReceivedBytes), size(install.TotalBytes), install.ReceivedBytes*100/install.TotalBytes)
}

// size formats a number of bytes.
func size(bytes int64) string {
	switch {
	case bytes < 10<<10:
		return fmt.Sprintf("%d B", bytes)
	case bytes < 1<<20:
		return fmt.Sprintf("%.1f KiB", float64(bytes)/(1<<10))
	}
	return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20))
}

// installEvents reports the start and the end of each install once. The stored status names the install in progress and
// the last one that ended; those and all earlier ones have been reported.
func installEvents(before, after *hwv1alpha1.ReplicaSetStatus, metadata map[int32]cluster.NodeMetadata) []report.Event {
	var all []report.Event
	for _, node := range after.Nodes {
		was := nodeOf(before, node.ID)
		all = slices.Concat(all, nodeInstallEvents(was, node, metadata[node.ID].Installs), stallEvents(was, node))
	}
	return all
}

func nodeInstallEvents(was, node hwv1alpha1.NodeStatus, installs []cluster.Install) []report.Event {
	underWay, ended, failed := "", "", ""
	if was.SnapshotInstall != nil {
		underWay, failed = was.SnapshotInstall.ID, was.SnapshotInstall.LastFailure
	}
	if was.LastSnapshotInstall != nil {
		ended = was.LastSnapshotInstall.ID
	}
	who := fmt.Sprintf("node %d (pod %s)", node.ID, node.Pod)
	var all []report.Event
	tell := func(reason string, warning bool, key, format string, args ...any) {
		all = append(all, report.Event{Reason: reason, Warning: warning, Key: fmt.Sprintf("%d/%s", node.ID, key), Message: who + fmt.Sprintf(format, args...)})
	}
	if i := slices.IndexFunc(installs, func(i cluster.Install) bool { return i.ID.String() == ended }); i >= 0 {
		installs = installs[i+1:]
	}
	gone := underWay != "" && (node.SnapshotInstall == nil || node.SnapshotInstall.ID != underWay) && ended != underWay &&
		!slices.ContainsFunc(installs, func(i cluster.Install) bool { return i.ID.String() == underWay })
	if gone {
		tell(hwv1alpha1.EventSnapshotInstallFailed, true, underWay+"/gone",
			" abandoned the install of metadata snapshot %s: its metadata directory was replaced", was.SnapshotInstall.SnapshotID)
	}
	for _, install := range installs {
		id := install.ID.String()
		if id != underWay {
			tell(hwv1alpha1.EventSnapshotInstallStarted, false, id,
				" is installing metadata snapshot %s%s: it is behind the start of the leader's log", install.SnapshotID, ofBytes(install.TotalBytes))
		}
		for _, failure := range install.Failures {
			if id == underWay && failed == install.Failures[len(install.Failures)-1].Reason {
				break // The stored status shows that it was reported.
			}
			tell(hwv1alpha1.EventSnapshotInstallFailed, true, id+"/"+failure.Reason,
				" failed to download metadata snapshot %s and is retrying: %s: %s", install.SnapshotID, failure.Reason, failure.Message)
		}
		if end := install.End; end != nil {
			took := end.Duration.Round(time.Millisecond)
			if end.Bytes > 0 {
				tell(hwv1alpha1.EventSnapshotInstalled, false, id, " installed metadata snapshot %s%s in %s", install.SnapshotID, ofBytes(end.Bytes), took)
			} else {
				tell(hwv1alpha1.EventSnapshotInstalled, false, id, " caught up from the metadata log in %s and did not need snapshot %s", took, install.SnapshotID)
			}
		}
	}
	return all
}

func ofBytes(bytes int64) string {
	if bytes == 0 {
		return ""
	}
	return fmt.Sprintf(" of %d bytes", bytes)
}
