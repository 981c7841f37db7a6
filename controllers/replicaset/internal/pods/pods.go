//go:build ignore

package replicaset

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// ensurePods creates all missing pods at once, without regard to the gate: the quorum needs a majority of its voters
// before any of them is ready. It deletes pods that have ended and repairs the metadata of the others.
func (r *Reconciler) ensurePods(ctx context.Context, f *facts, needsPod func(id int32) bool) error {
	for _, node := range f.nodes {
		c, has := f.found.claims[node.ID]
		if !has {
			continue
		}
		var err error
		switch pod := f.found.pods[node.ID]; {
		case pod == nil:
			if c.DeletionTimestamp.IsZero() && !f.problems.namespaceTerminating && needsPod(node.ID) && !f.awaitsCertificate(node.ID) {
				err = r.startNode(ctx, f, node)
			}
		case !isLive(pod):
		case hasEnded(pod) && !f.volumeDeleted(node.ID): // Releasing a deleted volume is up to the gate.
			err = r.deleteEndedPod(ctx, f, pod)
		default:
			noteBadVolume(f, node, pod)
			err = r.repairPod(ctx, f, node, pod)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Reconciler) buildPod(f *facts, node specs.Node) (*corev1.Pod, error) {
	c := f.found.claims[node.ID]
	pod, err := specs.Defaults{Image: r.DefaultImage, PlatformAssignsIDs: r.PlatformAssignsIDs}.Pod(f.rs, node, c.Identity)
	if err != nil {
		return nil, err
	}
	f.stampSecretVersion(node.ID, pod)
	if c.recovers() {
		pod.Spec.Containers[0].Command = append(pod.Spec.Containers[0].Command, recoveryArgument(f, c))
	}
	return pod, nil
}

func (r *Reconciler) startNode(ctx context.Context, f *facts, node specs.Node) error {
	c := f.found.claims[node.ID]
	if !c.Formatted {
		if may, err := r.mayFormat(ctx, f.rs, c); !may {
			return err
		}
	}
	wanted, err := r.buildPod(f, node)
	if err != nil {
		return err
	}
	return r.createPod(ctx, f.rs, node, wanted, c.Identity, &f.problems)
}

// repairPod restores the operator's labels and annotations, and withdraws the format permit once the PVC is marked. The
// PVC comes first: otherwise a restarted operator could give the next pod a permit again.
func (r *Reconciler) repairPod(ctx context.Context, f *facts, node specs.Node, pod *corev1.Pod) error {
	c, changed := f.found.claims[node.ID], pod.DeepCopy()
	repaired := specs.Repair(f.rs, node, c.Identity, changed)
	if _, has := pod.Annotations[specs.AnnotationFormatPermit]; has && c.Formatted {
		delete(changed.Annotations, specs.AnnotationFormatPermit)
		repaired = true
	}
	if stamped := f.stampSecretVersion(node.ID, changed); !repaired && !stamped {
		return nil
	}
	// The lock keeps a patch that is based on a cached pod from applying to its replacement.
	patch := client.MergeFromWithOptions(pod, client.MergeFromWithOptimisticLock{})
	_, err := f.problems.attempt(verbAnnotate, pod, func() error { return r.Client.Patch(ctx, changed, patch) })
	return err
}

func (r *Reconciler) createPod(ctx context.Context, rs *hwv1alpha1.ReplicaSet, node specs.Node, wanted *corev1.Pod, volume specs.Identity, p *problems) error {
	_, err := r.createWith(ctx, wanted, p, func() error { return r.submitPod(ctx, rs, node, wanted) })
	if !apierrors.IsAlreadyExists(err) {
		return err
	}
	existing := &corev1.Pod{}
	if err = r.Live.Get(ctx, client.ObjectKeyFromObject(wanted), existing); err != nil {
		return describe(client.IgnoreNotFound(err), "read", wanted)
	}
	switch {
	case metav1.GetControllerOf(existing) == nil && !madeFor(existing, volume):
		p.nameTaken(existing)
	case !specs.IsOwner(rs, existing):
		_, err = r.adoptChild(ctx, rs, wanted, existing, p)
	case changeLabels(existing, wanted.Labels): // The cache selects pods by these labels.
		_, err = p.attempt(verbUpdate, existing, func() error { return r.Client.Update(ctx, existing) })
	}
	return err
}

// noteBadVolume reports a node that stopped because its volume is empty or belongs to another node.
func noteBadVolume(f *facts, node specs.Node, pod *corev1.Pod) {
	message, refused := badVolume(pod)
	if !refused {
		return
	}
	lost := "this broker's replicas, and the operator replaces the volume only if other brokers have them"
	if node.Role == hwv1alpha1.RoleVoter {
		lost = "this voter's copy of the metadata, and it rejoins on an empty volume if the other voters have a leader"
	}
	f.problems.add(hwv1alpha1.ReasonVolumeLost, "pod %s: %s. Restore the volume if possible. Otherwise delete claim %s: this permanently destroys %s",
		pod.Name, message, specs.ClaimName(f.rs, node.ID), lost)
}

// badVolume is what a node said that stopped because of its volume.
func badVolume(pod *corev1.Pod) (message string, refused bool) {
	for _, status := range pod.Status.ContainerStatuses {
		if status.Name != specs.ContainerName || status.Ready {
			continue
		}
		for _, state := range []corev1.ContainerState{status.State, status.LastTerminationState} {
			if t := state.Terminated; t != nil && t.ExitCode == specs.ExitBadVolume {
				return strings.TrimSpace(t.Message), true
			}
		}
	}
	return "", false
}

// madeFor says whether a pod's node runs with this directory id.
func madeFor(pod *corev1.Pod, identity specs.Identity) bool {
	return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return slices.Contains(c.Command, "--directory-id="+identity.DirectoryID.String()) || slices.Contains(c.Args, "--directory-id="+identity.DirectoryID.String())
	})
}
