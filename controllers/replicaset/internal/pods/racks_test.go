package pods

import (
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
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func rackedBroker(t *testing.T, key string) (*resolved.ReplicaSet, *corev1.Pod) {
	t.Helper()
	rs := &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Name: "logs", Namespace: "team"}}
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
		node          fixture.OneNode
		edit          func(*resolved.ReplicaSet, *corev1.Pod)
		rack, problem string
	}{
		"from the Node":            {key: zone, node: fixture.OneNode{Labels: labelled}, rack: "node-zone"},
		"copied to the pod":        {key: zone, podLabel: "copy", node: fixture.OneNode{Err: forbidden}, rack: "copy"},
		"label that is not copied": {key: "row", podLabel: "other", node: fixture.OneNode{Labels: labelled}, rack: "node-row"},
		"label missing":            {key: zone, rack: nodeapi.RackLabelMissing, problem: "add the label"},
		"Node unreadable":          {key: "row", node: fixture.OneNode{Err: forbidden}, rack: nodeapi.RackNodeUnreadable, problem: "grant it get on nodes"},
		"Node missing":             {key: zone, node: fixture.OneNode{Err: apierrors.NewNotFound(corev1.Resource("nodes"), "host")}},
		"label from the spec": {key: zone, podLabel: "spec", node: fixture.OneNode{Labels: labelled}, rack: "node-zone", edit: func(rs *resolved.ReplicaSet, _ *corev1.Pod) {
			rs.Spec.Pods = &hwv1alpha1.PodsSpec{Labels: map[string]hwv1alpha1.LabelText{zone: "spec"}}
		}},
		"not scheduled": {key: zone, node: fixture.OneNode{Labels: labelled}, edit: func(_ *resolved.ReplicaSet, pod *corev1.Pod) { pod.Spec.NodeName = "" }},
		"field removed": {key: zone, rack: nodeapi.RackLabelMissing, edit: func(rs *resolved.ReplicaSet, _ *corev1.Pod) { rs.Spec.Rack = nil }},
		"key changed": {key: "row", node: fixture.OneNode{Labels: labelled}, rack: "node-row", edit: func(rs *resolved.ReplicaSet, _ *corev1.Pod) {
			rs.Spec.Rack.TopologyKey = zone
		}},
	} {
		t.Run(name, func(t *testing.T) {
			rs, pod := rackedBroker(t, c.key)
			pod.Labels[c.key] = c.podLabel
			if c.edit != nil {
				c.edit(rs, pod)
			}
			server := fake.NewClientBuilder().WithObjects(pod).Build()
			var reports []string
			for range 2 {
				api, snap := fixture.API(rs, server, &c.node), observed.Snapshot{RS: rs, Pods: map[int32]*corev1.Pod{0: pod}}
				if err := errors.Join(AssignRacks(t.Context(), api, snap), api.Client.Get(t.Context(), client.ObjectKeyFromObject(pod), pod)); err != nil {
					t.Fatal(err)
				}
				if got := pod.Annotations[specs.AnnotationRack]; got != c.rack {
					t.Errorf("rack %q, want %q", got, c.rack)
				}
				reports = append(reports, strings.Join(api.Notes.Skipped, ";"))
			}
			if reports[0] != reports[1] || !strings.Contains(reports[0], c.problem) || (reports[0] == "") != (c.problem == "") {
				t.Errorf("reported %q, want %q twice", reports, c.problem)
			}
			if c.rack != "" && c.node.Reads > 1 {
				t.Errorf("read the Node %d times", c.node.Reads)
			}
		})
	}
}

func TestRackIsNotAssignedFromUncertainState(t *testing.T) {
	unavailable := apierrors.NewServiceUnavailable("try again")
	for _, staleCache := range []bool{false, true} {
		t.Run(fmt.Sprint("stale cache ", staleCache), func(t *testing.T) {
			rs, pod := rackedBroker(t, "row")
			api := fixture.API(rs, fake.NewClientBuilder().WithObjects(pod).Build(), &fixture.OneNode{Err: unavailable})
			cached, expected := pod.DeepCopy(), apierrors.IsServiceUnavailable
			if staleCache {
				api.Live, cached.ResourceVersion, expected = &fixture.OneNode{}, "1", apierrors.IsConflict
			}
			if err := AssignRacks(t.Context(), api, observed.Snapshot{RS: rs, Pods: map[int32]*corev1.Pod{0: cached}}); !expected(err) {
				t.Errorf("got %v", err)
			}
			if err := api.Client.Get(t.Context(), client.ObjectKeyFromObject(pod), pod); err != nil || pod.Annotations[specs.AnnotationRack] != "" {
				t.Errorf("annotations %v, error %v", pod.Annotations, err)
			}
		})
	}
}
