package disruption

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/report"
)

// DeleteLivingPod is the only function that deletes a pod that may be running. event is the reason of the event that
// announces it.
func DeleteLivingPod(ctx context.Context, api *kube.API, verdict gate.Verdict, pod *corev1.Pod, event, why string) error {
	if !verdict.Permits(pod.UID) {
		return fmt.Errorf("delete pod %s/%s: the disruption gate has not permitted it", pod.Namespace, pod.Name)
	}
	if err := api.CheckCurrent(ctx); err != nil {
		return err
	}
	// The event comes first, because a restarted operator would not know that it is missing.
	if err := api.Record(ctx, report.Event{
		Reason: event, Key: string(pod.UID), Message: fmt.Sprintf("deleting pod %s: %s", pod.Name, why),
	}); err != nil {
		return err
	}
	_, err := api.Attempt(findings.Delete, pod, func() error { return api.Client.Delete(ctx, pod, client.Preconditions{UID: &pod.UID}) })
	return err
}
