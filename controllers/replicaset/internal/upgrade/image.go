package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
)

// probeDelay is how long a probe may take to pull its image and start.
const probeDelay = 15 * time.Minute

// Verdict is the result of CheckImage.
type Verdict int

// Pods may get spec.image only if it is Admitted.
const (
	Admitted Verdict = iota
	Probing
	Rejected
)

// Memory is what CheckImage keeps between reconciliations. The caller must reset it when the spec changes.
type Memory struct {
	admitted bool
}

// Postponed lists the nodes that have never run and whose pods wait for the probe, so that they need no restart after it.
func (v Verdict) Postponed(snap observed.Snapshot) (ids []int32) {
	for _, node := range snap.Nodes {
		if v == Probing && !snap.Claims[node.ID].Formatted {
			ids = append(ids, node.ID)
		}
	}
	return ids
}

// RunningImage returns the image of the nodes' pods, preferably of a ready one. It is "" if there are no pods.
func RunningImage(snap observed.Snapshot) (image string) {
	for _, id := range snap.PodIDs() {
		pod := snap.Pods[id]
		if observed.IsReady(pod) {
			return apiview.ContainerImage(pod, specs.ContainerName)
		}
		image = cmp.Or(image, apiview.ContainerImage(pod, specs.ContainerName))
	}
	return image
}

// CheckImage decides whether pods may get spec.image. Once the cluster has a format version, a new image must first
// show in a probe pod that its release can run the cluster.
//
// A probe that the namespace does not admit, or that fits on no host, must not prevent upgrades, so the image is then
// admitted unchecked. If it is too old, it rejects the flag of the first replaced pod before it opens the volume, and the
// rolling update stalls. An admitted image gets no further probe, which would take the room of that pod.
func CheckImage(ctx context.Context, api *kube.API, memory *Memory, snap observed.Snapshot, defaults specs.Defaults, outdated []int32) (Verdict, error) {
	rs, version := snap.RS, snap.FormatVersion()
	needed := !memory.admitted && rs.Spec.Image != "" && version != 0 && slices.ContainsFunc(outdated, func(id int32) bool {
		return apiview.ContainerImage(snap.Pods[id], specs.ContainerName) != rs.Spec.Image
	})
	probe := &corev1.Pod{}
	err := api.Client.Get(ctx, client.ObjectKey{Namespace: rs.Namespace, Name: specs.ImageProbeName(rs)}, probe)
	if client.IgnoreNotFound(err) != nil {
		return Rejected, kube.Describe(err, "read the image probe of", rs.Object())
	}
	exists := err == nil && probe.Annotations[specs.AnnotationProbeFor] != "" // An earlier ReplicaSet may have orphaned it.
	if !needed {
		if exists {
			return Admitted, deleteProbe(ctx, api, probe)
		}
		return Admitted, nil
	}
	node, _ := snap.Node(outdated[0])
	wanted, err := defaults.ImageProbe(rs, node, version.Oldest())
	var verdict Verdict
	switch {
	case err != nil:
		return Rejected, err
	case !exists:
		verdict, err = createProbe(ctx, api, wanted)
	case !observed.IsLive(probe) || !specs.IsOwner(rs, probe) ||
		probe.Annotations[specs.AnnotationProbeFor] != wanted.Annotations[specs.AnnotationProbeFor]:
		reportProbing(api.Notes, wanted)
		return Probing, deleteProbe(ctx, api, probe)
	default:
		verdict = judge(api.Notes, snap, probe)
	}
	memory.admitted = verdict == Admitted
	return verdict, err
}

func createProbe(ctx context.Context, api *kube.API, probe *corev1.Pod) (Verdict, error) {
	var denied bool // by a quota, a LimitRange or a policy
	sent, err := api.Attempt(findings.CreateProbe, probe, func() error {
		err := api.Client.Create(ctx, probe)
		denied = apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)
		if denied {
			return nil
		}
		return client.IgnoreAlreadyExists(err)
	})
	switch {
	case !sent:
		return Rejected, err
	case denied:
		return Admitted, nil
	}
	reportProbing(api.Notes, probe)
	return Probing, nil
}

func deleteProbe(ctx context.Context, api *kube.API, probe *corev1.Pod) error {
	if !probe.DeletionTimestamp.IsZero() {
		return nil
	}
	_, err := api.Attempt(findings.Delete, probe, func() error { return api.Client.Delete(ctx, probe, client.Preconditions{UID: &probe.UID}) })
	return err
}

func reportProbing(notes *findings.Log, probe *corev1.Pod) {
	notes.Report(hwv1alpha1.ReasonPodsOutdated, "Updating", "waiting for pod %s, which checks the release of spec.image", probe.Name)
	notes.RecheckAfter(findings.BlockedPoll)
}

// judge reports the state of a probe for the current spec.
func judge(notes *findings.Log, snap observed.Snapshot, probe *corev1.Pod) Verdict {
	container := cmp.Or(observed.ContainerStatus(probe), &corev1.ContainerStatus{})
	exit, stuck := container.State.Terminated, observed.StuckOn(probe)
	cause := cmp.Or(stuck, probe.Status.Reason, string(probe.Status.Phase))
	patience := probeDelay
	unschedulable := stuck == corev1.PodReasonUnschedulable
	if unschedulable || apiview.StartFailure(*container) != "" { // An autoscaler may add a host, and a registry may recover.
		patience = report.RetryDelay
	}
	switch {
	case exit != nil && exit.ExitCode == 0:
		return Admitted
	case exit != nil && exit.ExitCode == specs.ExitBadFlags:
		notes.Report(hwv1alpha1.ReasonRollbackRefused, "Refused", "image %s has a release before %s, the oldest that can run this cluster, "+
			"so no pod is restarted; restore spec.image", snap.RS.Spec.Image, snap.FormatVersion().Oldest())
		return Rejected
	case exit != nil:
		cause = fmt.Sprintf("exit code %d", exit.ExitCode)
	case !observed.HasEnded(probe) && snap.Now.Sub(probe.CreationTimestamp.Time) < patience:
		reportProbing(notes, probe)
		return Probing
	case unschedulable:
		return Admitted
	}
	notes.Report(hwv1alpha1.ReasonRollStalled, "Stalled", "pod %s cannot run image %s (%s), so no pod is restarted; "+
		"correct or revert the spec, or delete that pod to retry", probe.Name, snap.RS.Spec.Image, cause)
	return Rejected
}
