package pods

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
	"github.com/highwater-io/highwater/controllers/specs"
)

// Ensure creates all missing pods except those of the unneeded nodes, simultaneously and without regard to the gate:
// the quorum needs a majority of its voters before any of them is ready. It deletes pods that have ended and repairs
// the metadata of the others.
//
// The nodes' ConfigMap must exist, and the PodDisruptionBudget must have been updated.
func Ensure(ctx context.Context, api *kube.API, snap observed.Snapshot, t Template, unneeded []int32) error {
	for _, node := range snap.Nodes {
		c, has := snap.Claims[node.ID]
		if !has {
			continue
		}
		if obstacle := volumes.RecoveryObstacle(snap, c); obstacle != "" {
			api.Notes.AddProblem(hwv1alpha1.ReasonVolumeLost, "%s", obstacle)
		}
		var err error
		switch pod := snap.Pods[node.ID]; {
		case pod == nil:
			if c.DeletionTimestamp.IsZero() && !api.Notes.NamespaceTerminating && !slices.Contains(unneeded, node.ID) && !t.TLS.AwaitsCertificate(api.Notes, node.ID) {
				err = startNode(ctx, api, snap, t, node)
			}
		case !observed.IsLive(pod):
		case observed.HasEnded(pod) && !snap.VolumeDeleted(node.ID): // Releasing a deleted volume is up to the gate.
			err = deleteEndedPod(ctx, api, pod)
		default:
			noteBadVolume(api.Notes, snap, node, pod)
			err = repairPod(ctx, api, snap, t, node, pod)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func startNode(ctx context.Context, api *kube.API, snap observed.Snapshot, t Template, node specs.Node) error {
	c := snap.Claims[node.ID]
	if !c.Formatted {
		if may, err := volumes.MayFormat(ctx, api, c); !may {
			return err
		}
	}
	wanted, err := t.Build(snap, node)
	if err != nil {
		return err
	}
	return createPod(ctx, api, t, node, wanted, c.Identity)
}

// repairPod restores the operator's labels and annotations, and withdraws the format permit once the PVC is marked. The
// PVC comes first: otherwise a restarted operator could give the next pod a permit again.
func repairPod(ctx context.Context, api *kube.API, snap observed.Snapshot, t Template, node specs.Node, pod *corev1.Pod) error {
	c, changed := snap.Claims[node.ID], pod.DeepCopy()
	repaired := specs.Repair(t.RS, node, changed)
	if _, has := pod.Annotations[specs.AnnotationFormatPermit]; has && c.Formatted {
		delete(changed.Annotations, specs.AnnotationFormatPermit)
		repaired = true
	}
	if stamped := t.TLS.StampSecretVersion(node.ID, changed); !repaired && !stamped {
		return nil
	}
	// The lock keeps a patch that is based on a cached pod from applying to its replacement.
	patch := client.MergeFromWithOptions(pod, client.MergeFromWithOptimisticLock{})
	_, err := api.Attempt(findings.Annotate, pod, func() error { return api.Client.Patch(ctx, changed, patch) })
	return err
}

func createPod(ctx context.Context, api *kube.API, t Template, node specs.Node, wanted *corev1.Pod, volume specs.Identity) error {
	_, err := api.CreateWith(ctx, wanted, func() error { return t.Submit(ctx, api, node, wanted) })
	if !apierrors.IsAlreadyExists(err) {
		return err
	}
	existing := &corev1.Pod{}
	if err = api.Live.Get(ctx, client.ObjectKeyFromObject(wanted), existing); err != nil {
		return kube.Describe(client.IgnoreNotFound(err), "read", wanted)
	}
	switch {
	case metav1.GetControllerOf(existing) == nil && !observed.MadeFor(existing, volume):
		api.Notes.NameTaken(existing)
	case !specs.IsOwner(t.RS, existing):
		_, err = api.AdoptChild(ctx, wanted, existing)
	case kube.ChangeLabels(existing, wanted.Labels): // The cache selects pods by these labels.
		_, err = api.Attempt(findings.Update, existing, func() error { return api.Client.Update(ctx, existing) })
	}
	return err
}

// newerVolume is in the termination message of every release that finds a volume of a later one.
const newerVolume = "written by a newer version"

// noteBadVolume reports a node that stopped because its volume is empty, too new or another node's.
func noteBadVolume(notes *findings.Log, snap observed.Snapshot, node specs.Node, pod *corev1.Pod) {
	message, refused := badVolume(pod, snap.Now)
	// A recovering voter that got no permit is meant to reject its new volume: see volumes.LacksRecoverySource.
	if !refused || snap.Claims[node.ID].Recovers() && pod.Annotations[specs.AnnotationFormatPermit] == "" {
		return
	}
	if strings.Contains(message, newerVolume) { // The volume is intact, so the advice below would destroy data needlessly.
		notes.Report(hwv1alpha1.ReasonRollbackRefused, "Refused", "pod %s runs an older release than its volume needs, and has not modified it; "+
			"set spec.image to the release that the cluster last ran", pod.Name)
		return
	}
	lost := "this broker's replicas, and the operator replaces the volume only if other brokers have them"
	if node.Role == hwv1alpha1.RoleVoter {
		lost = "this voter's copy of the metadata, and it rejoins on an empty volume if the other voters have a leader"
	}
	notes.AddProblem(hwv1alpha1.ReasonVolumeLost, "pod %s: %s. Restore the volume if possible. Otherwise delete claim %s: this permanently destroys %s",
		pod.Name, message, specs.ClaimName(snap.RS, node.ID), lost)
}

// volumeCheckTime is far more than a node needs to reject its volume.
const volumeCheckTime = 30 * time.Second

// badVolume returns the termination message of a node that stopped because of its volume. The kubelet keeps that message for as
// long as the next container runs, so it no longer applies once that one has been ready or has passed the check.
func badVolume(pod *corev1.Pod, now time.Time) (message string, refused bool) {
	status := observed.ContainerStatus(pod)
	if status == nil || status.Ready {
		return "", false
	}
	if run := status.State.Running; run != nil &&
		(now.Sub(run.StartedAt.Time) > volumeCheckTime || observed.LastTransition(pod, corev1.PodReady).After(run.StartedAt.Time)) {
		return "", false
	}
	if t := cmp.Or(status.State.Terminated, status.LastTerminationState.Terminated); t != nil && t.ExitCode == specs.ExitBadVolume {
		return strings.TrimSpace(t.Message), true
	}
	return "", false
}
