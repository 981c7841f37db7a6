//go:build ignore

package replicaset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// progress is one reason why the cluster does not match its spec. summary is for status.progress; it defaults to the
// reason. subject identifies the object, for a reason whose event must not repeat as the message changes.
type progress struct{ reason, summary, message, subject string }

// progressOrder ranks the reasons. The Progressing condition shows the first that applies.
var progressOrder = []string{
	hwv1alpha1.ReasonResourceRejected,
	hwv1alpha1.ReasonNodeUnreachable,
	hwv1alpha1.ReasonHibernating,
	hwv1alpha1.ReasonVolumeTerminating,
	hwv1alpha1.ReasonRollPaused,
	hwv1alpha1.ReasonRollStalled,
	hwv1alpha1.ReasonRollBlocked,
	hwv1alpha1.ReasonPodsOutdated,
	hwv1alpha1.ReasonVoterChangeBlocked,
	hwv1alpha1.ReasonScalingDown,
	hwv1alpha1.ReasonScaleDownBlocked,
	hwv1alpha1.ReasonCreating,
	hwv1alpha1.ReasonVotersChanging,
	hwv1alpha1.ReasonVoterCatchingUp,
	hwv1alpha1.ReasonNodesRejoining,
	hwv1alpha1.ReasonVolumeExpansionRefused,
	hwv1alpha1.ReasonVolumesGrowing,
	hwv1alpha1.ReasonAddressPending,
	hwv1alpha1.ReasonRebalancing,
	hwv1alpha1.ReasonSpecNotApplied,
}

// setProgressing sets the condition and returns its summary.
func setProgressing(c *report.Conditions, f facts, nodes []hwv1alpha1.NodeStatus) (summary string) {
	const condition = hwv1alpha1.ReplicaSetProgressing
	if f.problems.namespaceTerminating {
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonNamespaceTerminating, "the namespace is being deleted, so no objects can be created")
		return hwv1alpha1.ReasonNamespaceTerminating
	}
	all := slices.Concat(f.ops.progress, childProgress(f, nodes), listenerProgress(f))
	if text := staleDefaultsText(f, nodes); len(all) == 0 && text != "" {
		all = append(all, progress{reason: hwv1alpha1.ReasonPodsOutdated, message: text})
	}
	if len(all) == 0 {
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonSettled, "")
		return hwv1alpha1.ReasonSettled
	}
	first := slices.MinFunc(all, func(a, b progress) int {
		return cmp.Compare(slices.Index(progressOrder, a.reason), slices.Index(progressOrder, b.reason))
	})
	c.Set(condition, metav1.ConditionTrue, first.reason, first.message)
	if rollout := f.ops.rollout; rollout != nil {
		switch first.reason {
		case hwv1alpha1.ReasonRollPaused, hwv1alpha1.ReasonRollStalled, hwv1alpha1.ReasonRollBlocked:
			return rolloutSummary(first.summary, rollout)
		case hwv1alpha1.ReasonPodsOutdated, hwv1alpha1.ReasonNodesRejoining, hwv1alpha1.ReasonCreating:
			return rolloutSummary("Updating", rollout)
		}
	}
	return cmp.Or(first.summary, first.reason)
}

// childProgress describes the child objects and voters that are not as the spec requests.
func childProgress(f facts, nodes []hwv1alpha1.NodeStatus) (all []progress) {
	add := func(reason, prefix, separator string, items ...string) {
		if text := strings.Join(items, separator); text != "" {
			all = append(all, progress{reason: reason, message: prefix + text})
		}
	}
	var missing, unseen []string
	for _, node := range nodes {
		switch pod := f.found.pods[node.ID]; {
		case pod == nil:
			missing = append(missing, node.Pod)
		case !node.Formatted && stuckOn(pod) != "":
			unseen = append(unseen, fmt.Sprintf("%s (%s)", node.Pod, stuckOn(pod)))
		case !node.Formatted:
			unseen = append(unseen, node.Pod)
		}
	}
	add(hwv1alpha1.ReasonResourceRejected, "", "", f.problems.rejectionText(func(w write) bool { return w.verb != verbExpand }))
	add(hwv1alpha1.ReasonCreating, "pods to create: ", ", ", missing...)
	add(hwv1alpha1.ReasonCreating, "nodes that have not joined the cluster yet: ", ", ", unseen...)
	add(f.voters.reason, "", "", f.voters.message)
	if len(f.growth.refused) > 0 {
		add(hwv1alpha1.ReasonVolumeExpansionRefused, "", "", fmt.Sprintf(
			"cannot expand PVCs %s: %s. Set allowVolumeExpansion in their storage class or raise the quota; the operator keeps retrying",
			strings.Join(f.growth.refused, ", "), f.growth.why))
	}
	add(hwv1alpha1.ReasonVolumesGrowing, "expanding PVCs: ", ", ", f.growth.underway...)
	add(hwv1alpha1.ReasonSpecNotApplied, "", "; ", f.problems.skipped...)
	return all
}
