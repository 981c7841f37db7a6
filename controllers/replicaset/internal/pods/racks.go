package pods

import (
	"cmp"
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// +kubebuilder:rbac:groups="",resources=nodes,verbs=get

// AssignRacks annotates each scheduled broker pod that waits for its rack, and reports the brokers without one. A pod
// is annotated once, because the broker reads its rack only at startup.
func AssignRacks(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	without := map[string][]int32{}
	for _, id := range snap.PodIDs() {
		pod := snap.Pods[id]
		key := pod.Annotations[specs.AnnotationRackKey]
		if key == "" || pod.Spec.NodeName == "" {
			continue
		}
		rack := pod.Annotations[specs.AnnotationRack]
		if rack == "" && pod.DeletionTimestamp.IsZero() {
			var err error
			if rack, err = assignRack(ctx, api, snap, pod, key); err != nil {
				return err
			}
		}
		if snap.RS.Spec.Rack != nil && snap.RS.Spec.Rack.TopologyKey == key {
			without[rack] = append(without[rack], id)
		}
	}
	if ids := without[nodeapi.RackLabelMissing]; len(ids) > 0 {
		api.Notes.Skip("spec.rack.topologyKey: brokers %s have no rack because their Kubernetes nodes had no label %s: "+
			"add the label and set spec.restartedAt, or correct the key", findings.ListIDs(ids), snap.RS.Spec.Rack.TopologyKey)
	}
	if ids := without[nodeapi.RackNodeUnreadable]; len(ids) > 0 {
		api.Notes.Skip("spec.rack.topologyKey: brokers %s have no rack because the operator was not allowed to read label %s of their Kubernetes nodes: "+
			"grant it get on nodes and set spec.restartedAt", findings.ListIDs(ids), snap.RS.Spec.Rack.TopologyKey)
	}
	return nil
}

// assignRack returns the annotation that it wrote, or "" if it wrote none.
func assignRack(ctx context.Context, api *kube.API, snap observed.Snapshot, pod *corev1.Pod, key string) (string, error) {
	rack := copiedLabel(snap.RS, pod, key)
	if rack == "" {
		var node corev1.Node
		switch err := api.Live.Get(ctx, client.ObjectKey{Name: pod.Spec.NodeName}, &node); {
		case err == nil:
			rack = cmp.Or(node.Labels[key], nodeapi.RackLabelMissing)
		case apierrors.IsForbidden(err):
			rack = nodeapi.RackNodeUnreadable
		case apierrors.IsNotFound(err):
			return "", nil // No kubelet runs the pod. If the Node registers, the pod's status changes.
		default:
			return "", fmt.Errorf("read Node %s for the rack of pod %s: %w", pod.Spec.NodeName, pod.Name, err)
		}
	}
	changed := pod.DeepCopy()
	changed.Annotations[specs.AnnotationRack] = rack
	// With a stale cache, the lock prevents annotating the pod twice, or annotating its successor on another Node.
	patch := client.MergeFromWithOptions(pod, client.MergeFromWithOptimisticLock{})
	done, err := api.Attempt(findings.Annotate, pod, func() error { return api.Client.Patch(ctx, changed, patch) })
	if !done {
		return "", err
	}
	return rack, nil
}

// copiedLabel returns the Node's label if the PodTopologyLabels admission plugin copied it to the pod.
func copiedLabel(rs *resolved.ReplicaSet, pod *corev1.Pod, key string) string {
	copied := key == corev1.LabelTopologyZone || key == corev1.LabelTopologyRegion
	if !copied || rs.Spec.Pods != nil && rs.Spec.Pods.Labels[key] != "" {
		return ""
	}
	return pod.Labels[key]
}
