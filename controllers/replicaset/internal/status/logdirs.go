package status

import (
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// remedies has the advice for each of observed.OfflineReasons.
var remedies = map[string]string{
	nodeapi.DiskFull:   "to free space, raise spec.%sstorage.size%s; the node recovers automatically",
	nodeapi.ReadOnly:   "make the volume writable; the node recovers automatically",
	nodeapi.IOError:    "check the disk; after repairing it or copying its data to a healthy one, delete the pod to reopen it; the PVC is kept",
	nodeapi.Unreadable: "check the volume; when it can be read again, delete the pod to reopen it; the PVC is kept",
}

func remedy(reason string, role hwv1alpha1.NodeRole) string {
	switch {
	case reason != nodeapi.DiskFull:
		return remedies[reason]
	case role.HoldsData():
		return fmt.Sprintf(remedies[reason], "", ", reassign partitions to other brokers, or lower retention or delete topics, which permanently destroys records")
	}
	return fmt.Sprintf(remedies[reason], "quorum.", "")
}

// offlineText names the nodes whose directory is offline, by reason and with a remedy, or is empty. holdData selects
// brokers or dedicated voters.
func offlineText(nodes []hwv1alpha1.NodeStatus, holdData bool) string {
	var texts []string
	for _, reason := range observed.OfflineReasons {
		var pods []string
		role := hwv1alpha1.RoleVoter
		for _, node := range nodes {
			if node.Role.HoldsData() == holdData && node.LogDir == hwv1alpha1.LogDirOffline && node.LogDirReason == reason {
				pods, role = append(pods, node.Pod), node.Role
			}
		}
		if len(pods) > 0 {
			texts = append(texts, fmt.Sprintf("data directory offline on %s: %s (%s)", strings.Join(pods, ", "), reason, remedy(reason, role)))
		}
	}
	return strings.Join(texts, "; ")
}

// logDirEvents reports directories that went offline or came back. at distinguishes repeated events.
func logDirEvents(before, after *hwv1alpha1.ReplicaSetStatus, offline map[int32]nodeapi.Fact, at string) []report.Event {
	var all []report.Event
	for _, node := range after.Nodes {
		was := hwv1alpha1.LogDirState("")
		if i := slices.IndexFunc(before.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == node.ID }); i >= 0 {
			was = before.Nodes[i].LogDir
		}
		key := fmt.Sprintf("%d/%s", node.ID, at)
		switch {
		case node.LogDir == was:
		case node.LogDir == hwv1alpha1.LogDirOffline:
			lost := "accepts no records"
			if !node.Role.HoldsData() {
				lost = "does not vote"
			}
			message := fmt.Sprintf("node %d (pod %s) %s: ", node.ID, node.Pod, lost)
			if said := offline[node.ID].Message; said != "" {
				message += said
			} else {
				message += fmt.Sprintf("its data directory is offline, %s: %s", node.LogDirReason, remedy(node.LogDirReason, node.Role))
			}
			all = append(all, report.Event{Reason: hwv1alpha1.EventLogDirOffline, Warning: true, Key: key, Message: message})
		case was == hwv1alpha1.LogDirOffline:
			all = append(all, report.Event{
				Reason: hwv1alpha1.EventLogDirOnline, Key: key,
				Message: fmt.Sprintf("node %d (pod %s) has its data directory back online", node.ID, node.Pod),
			})
		}
	}
	return all
}
