package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/release"
)

const (
	// placementDelay is how long a pod may wait for a Kubernetes node, which an autoscaler may be provisioning, and then
	// for its volume, network and init containers. A volume takes 6 minutes to detach from a lost node.
	placementDelay = 15 * time.Minute
	// gateDelay is how long a pod may wait for a readiness gate. Registering a load balancer target can take minutes.
	gateDelay = 15 * time.Minute
	// maxRestarts is how often a container may fail before that is unlikely to end by itself.
	maxRestarts = 3
)

func (o *operation) rolling() bool { return len(o.Outdated) > 0 || o.Snapshot.RS.Status.Rollout != nil }

// reportStalled reports a pod that has the current spec and cannot become ready without a user.
func (o *operation) reportStalled(plan gate.Roll) bool {
	problem, remedy := o.failedStart(plan)
	if problem == "" {
		problem, remedy = o.unmetGate(plan)
	}
	return o.stall(problem, remedy)
}

// reportTooOld reports a pod that has the current spec and a release that is too old for the cluster. Such a voter becomes
// ready, so the rolling update would otherwise continue.
func (o *operation) reportTooOld(plan gate.Roll) bool {
	ids := nodeIDs(plan, func(n gate.RollNode) bool { return o.updated(n) && slices.Contains(o.TooOld, int32(n.ID)) })
	return len(ids) > 0 && o.stall(
		fmt.Sprintf("pod %s runs a release before %s, the oldest that can run this cluster", o.Snapshot.Pods[ids[0]].Name, o.Snapshot.FormatVersion()),
		"restore spec.image")
}

// stall reports whether there is a problem.
func (o *operation) stall(problem, remedy string) bool {
	switch {
	case problem == "":
		return false
	case o.rolling():
		o.api.Notes.Report(hwv1alpha1.ReasonRollStalled, "Stalled", "%s, so no other pod is restarted; %s", problem, remedy)
	default:
		o.api.Notes.Report(hwv1alpha1.ReasonPodStalled, "Stalled", "%s; %s", problem, remedy)
	}
	return true
}

// failsToStart reports whether a node's pod has the current spec and does not start, for however long.
func (o *operation) failsToStart(n gate.RollNode) bool {
	pod := o.Snapshot.Pods[int32(n.ID)]
	if !o.updated(n) || !observed.IsLive(pod) {
		return false
	}
	container := cmp.Or(observed.ContainerStatus(pod), &corev1.ContainerStatus{})
	running := container.State.Running != nil
	hasRun := running || container.State.Terminated != nil || container.RestartCount > 0
	switch {
	case !o.rolling() && hasRun && o.Snapshot.Claims[int32(n.ID)].Formatted:
		return false // It may just have crashed, and its restarts may be months apart.
	case retrying(container, o.Snapshot.Now) && !n.Advancing && o.stalledBefore():
		return true // Another attempt in a crash loop is not yet a recovery.
	}
	// Outside a rolling update, a new node that runs may be waiting for the voters.
	return n.Health == gate.Broken && (o.rolling() || !running)
}

// retrying reports whether a container that has crashed repeatedly has just started again.
func retrying(c *corev1.ContainerStatus, now time.Time) bool {
	return c.State.Running != nil && !c.Ready && c.RestartCount >= maxRestarts && now.Sub(c.State.Running.StartedAt.Time) <= observed.BrokenAfter
}

func (o *operation) stalledBefore() bool {
	c := meta.FindStatusCondition(o.Snapshot.RS.Status.Conditions, hwv1alpha1.ReplicaSetProgressing)
	return c != nil && (c.Reason == hwv1alpha1.ReasonRollStalled || c.Reason == hwv1alpha1.ReasonPodStalled)
}

// failedStart describes a pod that is not expected to start by itself.
func (o *operation) failedStart(plan gate.Roll) (problem, remedy string) {
	for _, id := range nodeIDs(plan, o.failsToStart) {
		pod, claim := o.Snapshot.Pods[id], o.Snapshot.Claims[id]
		container := observed.ContainerStatus(pod)
		running := container != nil && container.State.Running != nil
		o.api.Notes.RecheckAfter(findings.BlockedPoll)
		switch cause, work := observed.StuckOn(pod), o.View.StartupWork(id); {
		case !needsUser(pod, o.Snapshot.Now):
		case running && work != "":
			return fmt.Sprintf("pod %s makes no progress in %s", pod.Name, work), "check its disk and its connection to the voters"
		case beingPlaced(pod) && claim.NeverProvisioned():
			return fmt.Sprintf("pod %s does not start (%s), and PVC %s has no volume", pod.Name, cmp.Or(cause, "Pending"), claim.Name),
				"check their events and correct the spec; if that changes the size or storage class, delete both"
		case rejectedFlags(container) && o.Snapshot.FormatVersion() >= release.Previous:
			return fmt.Sprintf("pod %s rejects its flags or configuration", pod.Name),
				fmt.Sprintf("if its log names --format-version, set spec.image to release %s or later, and otherwise correct or revert the spec", o.Snapshot.FormatVersion())
		case cause == "" && beingPlaced(pod):
			return fmt.Sprintf("the kubelet does not start pod %s", pod.Name), "check the pod's events, volume and init containers"
		default:
			return fmt.Sprintf("pod %s does not start with the current spec (%s)", pod.Name, cmp.Or(cause, "not ready")),
				"correct or revert the spec"
		}
	}
	return "", ""
}

// rejectedFlags reports whether a container, which may be nil, has exited because of its flags or node.yaml.
func rejectedFlags(container *corev1.ContainerStatus) bool {
	if container == nil {
		return false
	}
	crash := cmp.Or(container.State.Terminated, container.LastTerminationState.Terminated)
	return crash != nil && crash.ExitCode == specs.ExitBadFlags
}

// unmetGate describes a pod that has waited for a readiness gate for gateDelay.
func (o *operation) unmetGate(plan gate.Roll) (problem, remedy string) {
	for _, id := range nodeIDs(plan, o.updated) {
		pod := o.Snapshot.Pods[id]
		unmet := observed.UnmetGate(pod)
		if unmet == "" {
			continue
		}
		o.api.Notes.RecheckAfter(findings.BlockedPoll)
		if o.Snapshot.Now.Sub(observed.LastTransition(pod, corev1.ContainersReady, corev1.PodReady)) >= gateDelay {
			return fmt.Sprintf("readiness gate %s of pod %s does not become true", unmet, pod.Name),
				"check the controller that sets it, or correct spec.pods.readinessGates"
		}
	}
	return "", ""
}

// beingPlaced reports whether the kubelet has yet to try to start the node's container.
func beingPlaced(pod *corev1.Pod) bool {
	container := observed.ContainerStatus(pod)
	return container == nil || container.State.Waiting != nil && observed.StuckOn(pod) == ""
}

// needsUser reports whether a broken pod can no longer be expected to start by itself. Each stage of the start, and each
// crash, restarts the delay, so that time spent on one does not count against the next.
func needsUser(pod *corev1.Pod, now time.Time) bool {
	since := observed.LastTransition(pod, corev1.PodScheduled, corev1.PodReadyToStartContainers, corev1.PodInitialized, corev1.PodReady)
	if beingPlaced(pod) {
		return now.Sub(since) >= placementDelay
	}
	container := observed.ContainerStatus(pod)
	if container.RestartCount >= maxRestarts || slices.Contains([]string{"InvalidImageName", "ErrImageNeverPull"}, observed.StuckOn(pod)) {
		return true
	}
	if crash := cmp.Or(container.State.Terminated, container.LastTerminationState.Terminated); crash != nil && crash.FinishedAt.After(since) {
		since = crash.FinishedAt.Time
	}
	return now.Sub(since) >= report.RetryDelay
}
