package rollout

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/internal/roll"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
)

// exitBadConfig is the code with which a node rejects its flags or node.yaml.
const exitBadConfig = 2

const useLaterRelease = "set spec.image to a release with transactions"

// firstUpdated returns the name of a pod that has the current spec and belongs to one of the nodes, or "".
func (o *operation) firstUpdated(plan roll.Plan, nodes []int32) string {
	if ids := nodeIDs(plan, func(n roll.Node) bool { return o.updated(n) && slices.Contains(nodes, int32(n.ID)) }); len(ids) > 0 {
		return o.Snapshot.Pods[ids[0]].Name
	}
	return ""
}

// reportTooOld reports a pod that has the current spec and a release that is too old for the cluster. Such a voter becomes
// ready, so the rolling update would otherwise reach a broker, which cannot register or exposes aborted records.
func (o *operation) reportTooOld(plan roll.Plan) bool {
	pod := o.firstUpdated(plan, o.TooOld)
	if pod != "" && o.Snapshot.Queues().Enabled {
		return o.stall(fmt.Sprintf("pod %s runs a release that does not support the cluster's queues", pod),
			"restore spec.image, or set spec.queues.enabled to false, which stops all share consumers")
	}
	if pod != "" && o.Snapshot.ACLHostRanges() {
		return o.stall(fmt.Sprintf("pod %s runs a release that ignores ACLs for CIDR ranges", pod),
			"restore spec.image, or disable host ranges as docs/upgrading.md describes")
	}
	return pod != "" && o.stall(fmt.Sprintf("pod %s runs a release that does not support the cluster's transactions", pod),
		useLaterRelease+", because they cannot be disabled")
}

// reportUnverified reports a pod that has the current spec and may be too old.
func (o *operation) reportUnverified(plan roll.Plan) bool {
	pod := o.firstUpdated(plan, o.Unverified)
	if pod != "" {
		o.api.Notes.Report(hwv1alpha1.ReasonRollBlocked, "Blocked", "cannot restart another node yet: pod %s has not reported whether its release "+
			"supports the cluster's features; check that the operator can connect to it", pod)
	}
	return pod != ""
}

// limitsRemedy returns what to add to the remedy for a container that may have rejected the limits of spec.transactions in node.yaml, or "".
func limitsRemedy(snap observed.Snapshot, container *corev1.ContainerStatus) string {
	limits, status := clusterconfig.Transactions(&snap.RS.Spec), snap.Transactions()
	if !rejectedConfig(container) || limits.MaxTimeout == nil && limits.IDExpiration == nil || status != nil && status.Version == 0 {
		return ""
	}
	remedy := "; 0.2.0 and earlier releases reject the limits in spec.transactions, so if the pod's log names them, " + useLaterRelease
	if status == nil {
		remedy += ", or remove spec.transactions"
	}
	return remedy
}
