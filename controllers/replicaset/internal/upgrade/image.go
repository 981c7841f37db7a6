package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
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
	"github.com/highwater-io/highwater/pkg/release"
)

// probeDelay is how long a probe may wait for a host and its image. An autoscaler may have to add the host.
const probeDelay = 15 * time.Minute

// Verdict is the result of CheckImage.
type Verdict int

// Pods may get spec.image only if it is Admitted.
const (
	Admitted Verdict = iota
	Probing
	Rejected
)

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

// CheckImage decides whether pods may get spec.image. Once an upgrade is finalized, a new image must first show in a
// probe pod that it supports the format version. The probe stays until every pod has the image, as the record of that.
func CheckImage(ctx context.Context, api *kube.API, snap observed.Snapshot, defaults specs.Defaults, outdated []int32) (Verdict, error) {
	rs, version := snap.RS, snap.FormatVersion()
	needed := rs.Spec.Image != "" && version > release.Previous && slices.ContainsFunc(outdated, func(id int32) bool {
		return apiview.ContainerImage(snap.Pods[id], specs.ContainerName) != rs.Spec.Image
	})
	probe := &corev1.Pod{}
	err := api.Client.Get(ctx, client.ObjectKey{Namespace: rs.Namespace, Name: specs.ImageProbeName(rs)}, probe)
	if client.IgnoreNotFound(err) != nil {
		return Rejected, kube.Describe(err, "read the image probe of", rs)
	}
	exists := err == nil && specs.IsOwner(rs, probe)
	if !needed {
		if exists {
			return Admitted, deleteProbe(ctx, api, probe)
		}
		return Admitted, nil
	}
	node, _ := snap.Node(outdated[0])
	wanted, err := defaults.ImageProbe(rs, node, version)
	switch {
	case err != nil:
		return Rejected, err
	case !exists:
		return createProbe(ctx, api, wanted)
	case !probe.DeletionTimestamp.IsZero() || probe.Annotations[specs.AnnotationProbeFor] != wanted.Annotations[specs.AnnotationProbeFor]:
		reportProbing(api.Notes, wanted)
		return Probing, deleteProbe(ctx, api, probe)
	}
	return judge(api.Notes, snap, probe), nil
}

func createProbe(ctx context.Context, api *kube.API, probe *corev1.Pod) (Verdict, error) {
	var noRoom bool
	sent, err := api.Attempt(findings.CreateProbe, probe, func() error {
		err := api.Client.Create(ctx, probe)
		noRoom = apierrors.IsForbidden(err) && strings.Contains(err.Error(), "exceeded quota")
		if noRoom {
			return nil
		}
		return client.IgnoreAlreadyExists(err)
	})
	switch {
	case !sent:
		return Rejected, err
	case noRoom:
		// A quota must not prevent upgrades. An image that is too old rejects the flag of the first replaced pod, before
		// it opens the volume, and the rolling update stalls.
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
	if apiview.StartFailure(*container) != "" { // The kubelet retries, and a registry may recover.
		patience = report.RetryDelay
	}
	switch {
	case exit != nil && exit.ExitCode == 0:
		return Admitted
	case exit != nil && exit.ExitCode == specs.ExitBadFlags:
		notes.Report(hwv1alpha1.ReasonRollbackRefused, "Refused", "image %s has a release before %s, and the cluster is finalized at that format, "+
			"so no pod is restarted; restore spec.image", snap.RS.Spec.Image, snap.FormatVersion())
		return Rejected
	case exit != nil:
		cause = fmt.Sprintf("exit code %d", exit.ExitCode)
	case !observed.HasEnded(probe) && snap.Now.Sub(probe.CreationTimestamp.Time) < patience:
		reportProbing(notes, probe)
		return Probing
	}
	notes.Report(hwv1alpha1.ReasonRollStalled, "Stalled", "pod %s cannot run image %s (%s), so no pod is restarted; "+
		"correct or revert the spec, or delete that pod to retry", probe.Name, snap.RS.Spec.Image, cause)
	return Rejected
}
