//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/gate"
)

// deleteLivingPod is the only function that deletes a pod that may be running. event is the reason of the event that
// announces it.
func (r *Reconciler) deleteLivingPod(ctx context.Context, f *facts, verdict gate.Verdict, pod *corev1.Pod, event, why string) error {
	if !verdict.Permits(pod.UID) {
		return fmt.Errorf("delete pod %s/%s: the disruption gate has not permitted it", pod.Namespace, pod.Name)
	}
	if err := r.checkCurrent(ctx, f.rs); err != nil {
		return err
	}
	// The event comes first, because a restarted operator would not know that it is missing.
	if err := r.Events.Write(ctx, hwv1alpha1.KindReplicaSet, f.rs, report.Event{
		Reason: event, Key: string(pod.UID), Message: fmt.Sprintf("deleting pod %s: %s", pod.Name, why),
	}); err != nil {
		return err
	}
	_, err := f.problems.attempt(verbDelete, pod, func() error { return r.Client.Delete(ctx, pod, client.Preconditions{UID: &pod.UID}) })
	return err
}

// deleteEndedPod deletes a pod whose containers will not run again.
func (r *Reconciler) deleteEndedPod(ctx context.Context, f *facts, pod *corev1.Pod) error {
	deleted, err := f.problems.attempt(verbDelete, pod, func() error { return r.Client.Delete(ctx, pod, client.Preconditions{UID: &pod.UID}) })
	if !deleted {
		return err
	}
	return r.Events.Write(ctx, hwv1alpha1.KindReplicaSet, f.rs, report.Event{
		Reason: hwv1alpha1.EventPodReplaced, Warning: true, Key: string(pod.UID),
		Message: fmt.Sprintf("pod %s terminated (%s) and is being recreated", pod.Name, strings.TrimSpace(string(pod.Status.Phase)+" "+pod.Status.Reason)),
	})
}

// releaseStuckPods handles pods that are still terminating after their grace period. It force-deletes one only if its
// Kubernetes node is known to be shut down: a node that is merely unreachable may still be writing to the volume.
func (r *Reconciler) releaseStuckPods(ctx context.Context, f *facts) error {
	for _, id := range sortedIDs(f.found.pods) {
		pod := f.found.pods[id]
		if isLive(pod) || pod.Spec.NodeName == "" || ptr.Deref(pod.DeletionGracePeriodSeconds, 0) == 0 {
			continue
		}
		if left := pod.DeletionTimestamp.Sub(f.problems.now); left > 0 {
			f.ops.recheckAfter(left)
			continue
		}
		f.ops.recheckAfter(blockedPoll)
		var host corev1.Node
		err := r.Live.Get(ctx, client.ObjectKey{Name: pod.Spec.NodeName}, &host)
		switch {
		case apierrors.IsNotFound(err):
			err = r.forceDelete(ctx, f, pod, "no longer exists")
		case err == nil && hostReady(&host):
		case err == nil && slices.ContainsFunc(host.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeOutOfService }):
			err = r.forceDelete(ctx, f, pod, "is out of service")
		case err == nil || apierrors.IsForbidden(err): // A namespaced operator cannot read Nodes.
			err = nil
			f.ops.report(hwv1alpha1.ReasonNodeUnreachable, "NodeUnreachable",
				"pod %s has not terminated on Kubernetes node %s. Restart that node, or make sure that it is powered off and then delete it or taint it %s=nodeshutdown:NoExecute",
				pod.Name, pod.Spec.NodeName, corev1.TaintNodeOutOfService)
		}
		if err != nil {
			return fmt.Errorf("release pod %s/%s from Node %s: %w", pod.Namespace, pod.Name, pod.Spec.NodeName, err)
		}
	}
	return nil
}

func hostReady(host *corev1.Node) bool {
	return slices.ContainsFunc(host.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

func (r *Reconciler) forceDelete(ctx context.Context, f *facts, pod *corev1.Pod, hostState string) error {
	deleted, err := f.problems.attempt(verbDelete, pod, func() error {
		return r.Client.Delete(ctx, pod, client.Preconditions{UID: &pod.UID}, client.GracePeriodSeconds(0))
	})
	if !deleted {
		return err
	}
	return r.Events.Write(ctx, hwv1alpha1.KindReplicaSet, f.rs, report.Event{
		Reason: hwv1alpha1.EventPodForceDeleted, Warning: true, Key: string(pod.UID),
		Message: fmt.Sprintf("force-deleted pod %s because its Kubernetes node %s %s", pod.Name, pod.Spec.NodeName, hostState),
	})
}
