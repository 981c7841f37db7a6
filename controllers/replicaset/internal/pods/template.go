package pods

import (
	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tls"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// Template builds the pods that the spec requests.
type Template struct {
	// RS is the ReplicaSet with TLS.Stage in its status, where package specs reads the stage of new pods.
	RS       *resolved.ReplicaSet
	Defaults specs.Defaults
	TLS      tls.State
}

// NewTemplate returns the template for rs in the chosen TLS stage. It does not modify rs.
func NewTemplate(rs *resolved.ReplicaSet, defaults specs.Defaults, state tls.State) Template {
	staged := *rs
	staged.Status.TLS = &hwv1alpha1.TLSStatus{Stage: state.Stage}
	return Template{RS: &staged, Defaults: defaults, TLS: state}
}

// Outdated returns the nodes whose live pods do not match the spec.
func (t Template) Outdated(snap observed.Snapshot) (ids []int32) {
	for _, node := range snap.Nodes {
		pod, c := snap.Pods[node.ID], snap.Claims[node.ID]
		if observed.IsLive(pod) && !observed.HasEnded(pod) && !snap.VolumeDeleted(node.ID) && c.PersistentVolumeClaim != nil &&
			(!specs.UpToDate(t.RS, node, pod) || volumes.RecoverySourcesChanged(snap, c, pod)) {
			ids = append(ids, node.ID)
		}
	}
	return ids
}

// Build returns the pod of a node, whose PVC must be in snap.Claims.
func (t Template) Build(snap observed.Snapshot, node specs.Node) (*corev1.Pod, error) {
	c := snap.Claims[node.ID]
	pod, err := t.Defaults.Pod(t.RS, node, c.Identity)
	if err != nil {
		return nil, err
	}
	t.TLS.StampSecretVersion(node.ID, pod)
	if c.Recovers() {
		pod.Spec.Containers[0].Command = append(pod.Spec.Containers[0].Command, volumes.RecoveryArgument(snap, c))
	}
	if volumes.LacksRecoverySource(snap, c) {
		delete(pod.Annotations, specs.AnnotationFormatPermit)
	}
	return pod, nil
}
