//go:build ignore

package replicaset

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/rackfile"
)

// oneNode is a reader that has a Node with these labels, or fails.
type oneNode struct {
	client.Reader
	labels map[string]string
	err    error
	reads  int
}

func (n *oneNode) Get(_ context.Context, _ client.ObjectKey, object client.Object, _ ...client.GetOption) error {
	n.reads++
	object.SetLabels(n.labels)
	return n.err
}

func rackedBroker(t *testing.T, key string) (*hwv1alpha1.ReplicaSet, *corev1.Pod) {
	t.Helper()
	rs := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Name: "logs", Namespace: "team"}}
	rs.Spec.Rack = &hwv1alpha1.RackSpec{TopologyKey: key}
	pod, err := specs.Pod(rs, specs.Node{Role: hwv1alpha1.RoleData}, specs.Identity{}, "image")
	if err != nil {
		t.Fatal(err)
	}
	pod.Spec.NodeName = "host"
	return rs, pod
}

func TestRackIsAssignedOnceAndItsAbsenceStaysReported(t *testing.T) {
	const zone = corev1.LabelTopologyZone
	forbidden := apierrors.NewForbidden(corev1.Resource("nodes"), "host", errors.New("denied"))
	labelled := map[string]string{zone: "node-zone", "row": "node-row"}
	for name, c := range map[string]struct {
		key, podLabel string
		node          oneNode
		edit          func(*hwv1alpha1.ReplicaSet, *corev1.Pod)
		rack, problem string
	}{
		"from the Node":            {key: zone, node: oneNode{labels: labelled}, rack: "node-zone"},
		"copied to the pod":        {key: zone, podLabel: "copy", node: oneNode{err: forbidden}, rack: "copy"},
		"label that is not copied": {key: "row", podLabel: "other", node: oneNode{labels: labelled}, rack: "node-row"},
		"label missing":            {key: zone, rack: rackfile.LabelMissing, problem: "add the label"},
		"Node unreadable":          {key: "row", node: oneNode{err: forbidden}, rack: rackfile.NodeUnreadable, problem: "grant it get on nodes"},
		"Node missing":             {key: zone, node: oneNode{err: apierrors.NewNotFound(corev1.Resource("nodes"), "host")}},
		"label from the spec": {key: zone, podLabel: "spec", node: oneNode{labels: labelled}, rack: "node-zone", edit: func(rs *hwv1alpha1.ReplicaSet, _ *corev1.Pod) {
			rs.Spec.Pods = &hwv1alpha1.PodsSpec{Labels: map[string]hwv1alpha1.LabelText{zone: "spec"}}
		}},
		"not scheduled": {key: zone, node: oneNode{labels: labelled}, edit: func(_ *hwv1alpha1.ReplicaSet, pod *corev1.Pod) { pod.Spec.NodeName = "" }},
		"field removed": {key: zone, rack: rackfile.LabelMissing, edit: func(rs *hwv1alpha1.ReplicaSet, _ *corev1.Pod) { rs.Spec.Rack = nil }},
		"key changed": {key: "row", node: oneNode{labels: labelled}, rack: "node-row", edit: func(rs *hwv1alpha1.ReplicaSet, _ *corev1.Pod) {
			rs.Spec.Rack.TopologyKey = zone
		}},
	} {
		t.Run(name, func(t *testing.T) {
			rs, pod := rackedBroker(t, c.key)
			pod.Labels[c.key] = c.podLabel
			if c.edit != nil {
				c.edit(rs, pod)
			}
			r := &Reconciler{Client: fake.NewClientBuilder().WithObjects(pod).Build(), Live: &c.node}
			var reports []string
			for range 2 {
				f := &facts{rs: rs, found: owned{pods: map[int32]*corev1.Pod{0: pod}}}
				if err := errors.Join(r.assignRacks(t.Context(), f), r.Client.Get(t.Context(), client.ObjectKeyFromObject(pod), pod)); err != nil {
					t.Fatal(err)
				}
				if got := pod.Annotations[specs.AnnotationRack]; got != c.rack {
					t.Errorf("rack %q, want %q", got, c.rack)
				}
				reports = append(reports, strings.Join(f.problems.skipped, ";"))
			}
			if reports[0] != reports[1] || !strings.Contains(reports[0], c.problem) || (reports[0] == "") != (c.problem == "") {
				t.Errorf("reported %q, want %q twice", reports, c.problem)
			}
			if c.rack != "" && c.node.reads > 1 {
				t.Errorf("read the Node %d times", c.node.reads)
			}
		})
	}
}

func TestRackIsNotAssignedFromUncertainState(t *testing.T) {
	unavailable := apierrors.NewServiceUnavailable("try again")
	for _, staleCache := range []bool{false, true} {
		t.Run(fmt.Sprint("stale cache ", staleCache), func(t *testing.T) {
			rs, pod := rackedBroker(t, "row")
			r := &Reconciler{Client: fake.NewClientBuilder().WithObjects(pod).Build(), Live: &oneNode{err: unavailable}}
			cached, expected := pod.DeepCopy(), apierrors.IsServiceUnavailable
			if staleCache {
				r.Live, cached.ResourceVersion, expected = &oneNode{}, "1", apierrors.IsConflict
			}
			if err := r.assignRacks(t.Context(), &facts{rs: rs, found: owned{pods: map[int32]*corev1.Pod{0: cached}}}); !expected(err) {
				t.Errorf("got %v", err)
			}
			if err := r.Client.Get(t.Context(), client.ObjectKeyFromObject(pod), pod); err != nil || pod.Annotations[specs.AnnotationRack] != "" {
				t.Errorf("annotations %v, error %v", pod.Annotations, err)
			}
		})
	}
}
