package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/listeners"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
)

// progressOrder ranks the reasons. The Progressing condition has the first that applies, and the messages of all.
var progressOrder = []string{
	hwv1alpha1.ReasonInvalidSpec,
	hwv1alpha1.ReasonResourceRejected,
	hwv1alpha1.ReasonNodeUnreachable,
	hwv1alpha1.ReasonHibernating,
	hwv1alpha1.ReasonVolumeTerminating,
	hwv1alpha1.ReasonRouteNotAccepted,
	hwv1alpha1.ReasonFullRestartRequired,
	hwv1alpha1.ReasonRollbackRefused,
	hwv1alpha1.ReasonRollPaused,
	hwv1alpha1.ReasonRollStalled,
	hwv1alpha1.ReasonPodStalled,
	hwv1alpha1.ReasonRollBlocked,
	hwv1alpha1.ReasonPodsOutdated,
	hwv1alpha1.ReasonVoterChangeBlocked,
	hwv1alpha1.ReasonScalingDown,
	hwv1alpha1.ReasonScaleDownBlocked,
	hwv1alpha1.ReasonVolumeReplacementBlocked,
	hwv1alpha1.ReasonReplacingVolumes,
	hwv1alpha1.ReasonCreating,
	hwv1alpha1.ReasonVotersChanging,
	hwv1alpha1.ReasonVoterCatchingUp,
	hwv1alpha1.ReasonNodesRejoining,
	hwv1alpha1.ReasonVolumeExpansionRefused,
	hwv1alpha1.ReasonVolumesGrowing,
	hwv1alpha1.ReasonOmissionHeld,
	hwv1alpha1.ReasonOutsideGrant,
	hwv1alpha1.ReasonAddressPending,
	hwv1alpha1.ReasonRebalancing,
	hwv1alpha1.ReasonSpecNotApplied,
	hwv1alpha1.ReasonAwaitingMaintenanceWindow,
}

// setProgressing sets the condition and returns its summary.
func setProgressing(c *report.Conditions, in Input, nodes []hwv1alpha1.NodeStatus) (summary string) {
	const condition = hwv1alpha1.ReplicaSetProgressing
	if in.Notes.NamespaceTerminating {
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNamespaceTerminating, "the namespace is being deleted, so no objects can be created")
		return hwv1alpha1.ReasonNamespaceTerminating
	}
	all := slices.Concat(in.Notes.Progress, childProgress(in, nodes), listeners.Progress(in.Snapshot, in.Addresses))
	if text := staleDefaultsText(in, nodes); len(all) == 0 && text != "" {
		all = append(all, findings.Progress{Reason: hwv1alpha1.ReasonPodsOutdated, Message: text})
	}
	if len(all) == 0 {
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonSettled, "")
		return hwv1alpha1.ReasonSettled
	}
	slices.SortStableFunc(all, func(a, b findings.Progress) int {
		return cmp.Compare(slices.Index(progressOrder, a.Reason), slices.Index(progressOrder, b.Reason))
	})
	first := all[0]
	c.Set(condition, metav1.ConditionTrue, first.Reason, progressMessage(all, in.Notes.Details))
	if rollout := in.Operations.Rollout; rollout != nil {
		switch first.Reason {
		case hwv1alpha1.ReasonRollPaused, hwv1alpha1.ReasonRollStalled, hwv1alpha1.ReasonRollBlocked:
			return rolloutSummary(first.Summary, rollout)
		case hwv1alpha1.ReasonPodsOutdated, hwv1alpha1.ReasonNodesRejoining, hwv1alpha1.ReasonCreating:
			return rolloutSummary("Updating", rollout)
		}
	}
	return cmp.Or(first.Summary, first.Reason)
}

// progressMessage lists everything that is in progress or waits. It shortens the longest items until all fit.
func progressMessage(all []findings.Progress, details []string) string {
	const separator, maxBytes, minItemBytes = ". Also: ", 1024, 64
	var items []string
	for _, p := range all {
		text, _, _ := strings.Cut(p.Message, separator) // A step may repeat the stored message.
		if !slices.ContainsFunc(items, func(item string) bool { return strings.HasSuffix(item, text) }) {
			items = append(items, text)
		}
	}
	items = append(items, details...)
	for limit := maxBytes; len(strings.Join(items, separator)) > maxBytes && limit >= minItemBytes; limit -= 16 {
		for i, item := range items {
			if len(item) > limit {
				items[i] = strings.ToValidUTF8(item[:limit-3], "") + "..."
			}
		}
	}
	return strings.Join(items, separator)
}

// childProgress describes the child objects and voters that are not as the spec requests.
func childProgress(in Input, nodes []hwv1alpha1.NodeStatus) (all []findings.Progress) {
	add := func(reason, prefix, separator string, items ...string) {
		if text := strings.Join(items, separator); text != "" {
			all = append(all, findings.Progress{Reason: reason, Message: prefix + text})
		}
	}
	var missing, unseen []string
	for _, node := range nodes {
		switch pod := in.Pods[node.ID]; {
		case pod == nil:
			missing = append(missing, node.Pod)
		case !node.Formatted && observed.StuckOn(pod) != "":
			unseen = append(unseen, fmt.Sprintf("%s (%s)", node.Pod, observed.StuckOn(pod)))
		case !node.Formatted:
			unseen = append(unseen, node.Pod)
		}
	}
	add(hwv1alpha1.ReasonResourceRejected, "", "", in.Notes.RejectionText(func(w findings.Write) bool { return w.Verb != findings.Expand }))
	add(hwv1alpha1.ReasonCreating, "pods to create: ", ", ", missing...)
	add(hwv1alpha1.ReasonCreating, "nodes that have not joined the cluster yet: ", ", ", unseen...)
	add(in.Voters.Reason, "", "", in.Voters.Message)
	if len(in.Growth.Rejected) > 0 {
		add(hwv1alpha1.ReasonVolumeExpansionRefused, "", "", fmt.Sprintf(
			"cannot expand PVCs %s: %s. Set allowVolumeExpansion in their storage class, raise the quota or revert the size; the operator keeps retrying",
			strings.Join(in.Growth.Rejected, ", "), in.Growth.Cause))
	}
	add(hwv1alpha1.ReasonVolumesGrowing, "expanding PVCs: ", ", ", in.Growth.InProgress...)
	add(hwv1alpha1.ReasonSpecNotApplied, "", "; ", in.Notes.Skipped...)
	return all
}

func rolloutSummary(state string, rollout *hwv1alpha1.RolloutStatus) string {
	return fmt.Sprintf("%s %d/%d", state, rollout.UpdatedNodes, rollout.TotalNodes)
}
