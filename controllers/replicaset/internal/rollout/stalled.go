package rollout

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/operator/gate"
	"github.com/highwater-io/highwater/internal/operator/roll"
)

const (
	// schedulingDelay is how long a pod may wait for a Kubernetes node, which an autoscaler may be provisioning.
	schedulingDelay = 15 * time.Minute
	// gateDelay is how long a pod may wait for a readiness gate. Registering a load balancer target can take minutes.
	gateDelay = 15 * time.Minute
	// maxRestarts is how often a container may fail before that is unlikely to end by itself.
	maxRestarts = 3
)

// reportStalled reports a pod that has the current spec and cannot become ready during a rolling update.
func (o *operation) reportStalled(plan roll.Plan) bool {
	snap := o.Snapshot
	if len(o.Outdated) == 0 && snap.RS.Status.Rollout == nil {
		return false
	}
	for _, id := range nodeIDs(plan, func(n roll.Node) bool { return !n.Replace && n.Health == gate.Broken }) {
		o.api.Notes.RecheckAfter(findings.BlockedPoll)
		pod := snap.Pods[id]
		if !needsUser(pod, snap.Now) {
			continue
		}
		cause, work := observed.StuckOn(pod), o.View.StartupWork(id)
		if container := observed.ContainerStatus(pod); work != "" && container != nil && container.State.Running != nil {
			o.api.Notes.Report(hwv1alpha1.ReasonRollStalled, "Stalled",
				"pod %s makes no progress in %s, so no other pod is restarted; check its disk and its connection to the voters", pod.Name, work)
		} else {
			o.api.Notes.Report(hwv1alpha1.ReasonRollStalled, "Stalled",
				"pod %s does not start with the current spec (%s), so no other pod is restarted; correct or revert the spec", pod.Name, cmp.Or(cause, "not ready"))
		}
		return true
	}
	return o.reportUnmetGate(plan)
}

// reportUnmetGate reports a pod that has the current spec and has waited for a readiness gate for gateDelay.
func (o *operation) reportUnmetGate(plan roll.Plan) bool {
	for _, id := range nodeIDs(plan, func(n roll.Node) bool { return !n.Replace }) {
		pod := o.Snapshot.Pods[id]
		unmet := observed.UnmetGate(pod)
		if unmet == "" {
			continue
		}
		o.api.Notes.RecheckAfter(findings.BlockedPoll)
		if o.Snapshot.Now.Sub(observed.LastTransition(pod, corev1.ContainersReady, corev1.PodReady)) >= gateDelay {
			o.api.Notes.Report(hwv1alpha1.ReasonRollStalled, "Stalled", "readiness gate %s of pod %s does not become true, so no other pod is "+
				"restarted; check the controller that sets it, or correct spec.pods.readinessGates", unmet, pod.Name)
			return true
		}
	}
	return false
}

// needsUser reports whether a broken pod can no longer be expected to start by itself.
func needsUser(pod *corev1.Pod, now time.Time) bool {
	since := observed.LastTransition(pod, corev1.PodScheduled, corev1.PodReady)
	cause, container := observed.StuckOn(pod), observed.ContainerStatus(pod)
	switch {
	case container == nil:
		return cause != "" && now.Sub(since) >= schedulingDelay
	case container.State.Waiting != nil && cause == "":
		return false // It is still being created.
	case container.RestartCount >= maxRestarts, slices.Contains([]string{"InvalidImageName", "ErrImageNeverPull"}, cause):
		return true
	}
	return now.Sub(since) >= report.RetryDelay
}
