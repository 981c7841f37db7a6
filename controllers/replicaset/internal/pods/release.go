package pods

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
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
)

// deleteEndedPod deletes a pod whose containers will not run again.
func deleteEndedPod(ctx context.Context, api *kube.API, pod *corev1.Pod) error {
	deleted, err := api.Attempt(findings.Delete, pod, func() error { return api.Client.Delete(ctx, pod, client.Preconditions{UID: &pod.UID}) })
	if !deleted {
		return err
	}
	return api.Record(ctx, report.Event{
		Reason: hwv1alpha1.EventPodReplaced, Warning: true, Key: string(pod.UID),
		Message: fmt.Sprintf("pod %s terminated (%s) and is being recreated", pod.Name, strings.TrimSpace(string(pod.Status.Phase)+" "+pod.Status.Reason)),
	})
}

// ReleaseStuck handles pods that are still terminating after their grace period. It force-deletes one only if its
// Kubernetes node is known to be shut down: a node that is merely unreachable may still be writing to the volume.
func ReleaseStuck(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	for _, id := range snap.PodIDs() {
		pod := snap.Pods[id]
		if observed.IsLive(pod) || pod.Spec.NodeName == "" || ptr.Deref(pod.DeletionGracePeriodSeconds, 0) == 0 {
			continue
		}
		if left := pod.DeletionTimestamp.Sub(snap.Now); left > 0 {
			api.Notes.RecheckAfter(left)
			continue
		}
		api.Notes.RecheckAfter(findings.BlockedPoll)
		var host corev1.Node
		err := api.Live.Get(ctx, client.ObjectKey{Name: pod.Spec.NodeName}, &host)
		switch {
		case apierrors.IsNotFound(err):
			err = forceDelete(ctx, api, pod, "no longer exists")
		case err == nil && hostReady(&host):
		case err == nil && slices.ContainsFunc(host.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeOutOfService }):
			err = forceDelete(ctx, api, pod, "is out of service")
		case err == nil || apierrors.IsForbidden(err): // A namespaced operator cannot read Nodes.
			err = nil
			api.Notes.Report(hwv1alpha1.ReasonNodeUnreachable, "NodeUnreachable",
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

func forceDelete(ctx context.Context, api *kube.API, pod *corev1.Pod, hostState string) error {
	deleted, err := api.Attempt(findings.Delete, pod, func() error {
		return api.Client.Delete(ctx, pod, client.Preconditions{UID: &pod.UID}, client.GracePeriodSeconds(0))
	})
	if !deleted {
		return err
	}
	return api.Record(ctx, report.Event{
		Reason: hwv1alpha1.EventPodForceDeleted, Warning: true, Key: string(pod.UID),
		Message: fmt.Sprintf("force-deleted pod %s because its Kubernetes node %s %s", pod.Name, pod.Spec.NodeName, hostState),
	})
}
