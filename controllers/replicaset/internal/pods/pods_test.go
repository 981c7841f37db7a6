package pods

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tls"
	"github.com/highwater-io/highwater/controllers/specs"
)

// liveClaims is an API server that has claims.
type liveClaims struct {
	client.Reader
	claims map[string]*corev1.PersistentVolumeClaim
}

func (l liveClaims) Get(_ context.Context, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
	l.claims[key.Name].DeepCopyInto(object.(*corev1.PersistentVolumeClaim))
	return nil
}

// madePods takes down which pods are made.
type madePods struct {
	client.Client
	permits map[string]string
}

func (m madePods) Create(_ context.Context, object client.Object, _ ...client.CreateOption) error {
	m.permits[object.GetName()] = object.GetAnnotations()[specs.AnnotationFormatPermit]
	return nil
}

func TestNoPermitOnTheWordOfACacheThatIsBehind(t *testing.T) {
	snap := fixture.Healthy()
	snap.RS.Spec.Replicas, snap.RS.Spec.Quorum.Voters = 1, 1
	snap.Nodes = specs.Nodes(snap.RS)
	live := liveClaims{claims: map[string]*corev1.PersistentVolumeClaim{}}
	snap.Pods, snap.Claims = nil, map[int32]observed.Claim{}
	for _, node := range snap.Nodes {
		pvc := specs.Claim(snap.RS, node, specs.ClusterID(snap.RS.UID), fixture.Directory(node.ID), 1)
		identity, ok := specs.ClaimIdentity(snap.RS, pvc)
		if !ok {
			t.Fatalf("claim %s has no identity", pvc.Name)
		}
		snap.Claims[node.ID] = observed.Claim{PersistentVolumeClaim: pvc, Identity: identity}
		live.claims[pvc.Name] = pvc.DeepCopy()
	}
	// The voter's claim is marked, and the cache has not seen that yet.
	live.claims[specs.ClaimName(snap.RS, 1000)].Annotations[specs.AnnotationFormatted] = "true"
	made := madePods{permits: map[string]string{}}
	api, template := fixture.API(snap.RS, made, live), Template{RS: snap.RS, Defaults: specs.Defaults{Image: "i"}}
	if err := Ensure(t.Context(), api, snap, template, nil); err != nil {
		t.Fatal(err)
	}
	if len(made.permits) != 1 || made.permits[specs.PodName(snap.RS, 0)] != fixture.Directory(0).String() {
		t.Errorf("pods made, with their permits: %v; want only the data node's, with its own", made.permits)
	}

	// The cache has caught up.
	c := snap.Claims[1000]
	c.Formatted = true
	snap.Claims[1000] = c
	snap.Nodes = []specs.Node{{ID: 1000, Role: hwv1alpha1.RoleVoter}}
	if err := Ensure(t.Context(), api, snap, template, nil); err != nil {
		t.Fatal(err)
	}
	if permit, has := made.permits[specs.PodName(snap.RS, 1000)]; !has || permit != "" {
		t.Errorf("the voter's pod made: %v, with permit %q; want it made without one", has, permit)
	}
}

func TestTemplateHasTheChosenStageAndLeavesTheStoredOneAlone(t *testing.T) {
	snap := fixture.Healthy()
	snap.RS.Spec.TLS, snap.RS.Status.TLS = &hwv1alpha1.TLSSpec{}, &hwv1alpha1.TLSStatus{Stage: hwv1alpha1.TLSOff}
	pod, err := NewTemplate(snap.RS, specs.Defaults{Image: "i"}, tls.State{Stage: hwv1alpha1.TLSPrefer}).Build(snap, snap.Nodes[0])
	if err != nil {
		t.Fatal(err)
	}
	if built, stored := specs.StageOf(pod), snap.RS.Status.TLS.Stage; built != hwv1alpha1.TLSPrefer || stored != hwv1alpha1.TLSOff {
		t.Errorf("the pod has stage %s and the status %s", built, stored)
	}
}

func TestRestoredVolumeIsNotLostWhenItsNodeIsUnready(t *testing.T) {
	started := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		running, unreadySince time.Duration
		want                  bool
	}{
		"next attempt of a crash loop": {time.Second, -time.Minute, true},
		"long recovery":                {time.Minute, -time.Minute, false},
		"was ready":                    {20 * time.Second, 15 * time.Second, false},
	} {
		pod := &corev1.Pod{Status: corev1.PodStatus{
			Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(started.Add(c.unreadySince))}},
			ContainerStatuses: []corev1.ContainerStatus{{
				Name:                 specs.ContainerName,
				State:                corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(started)}},
				LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: specs.ExitBadVolume}},
			}},
		}}
		if _, got := badVolume(pod, started.Add(c.running)); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestRestoredVolumeIsNotLostWhenItsNodeIsKilled(t *testing.T) {
	pod := &corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
		Name:                 specs.ContainerName,
		State:                corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 137}},
		LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: specs.ExitBadVolume}},
	}}}}
	if _, lost := badVolume(pod, time.Unix(1000, 0)); lost {
		t.Error("the exit before the last one counts")
	}
}

func TestAFinalizedVolumeIsNotLostWithAnOldImage(t *testing.T) {
	snap, notes := fixture.Healthy(), &findings.Log{}
	pod := &corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
		Name: specs.ContainerName,
		State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			ExitCode: specs.ExitBadVolume,
			Message: "VolumeUnreadable: meta.properties in /var/lib/highwater/metadata: written by a newer version: " + // as 0.4.0 reports it
				"found version 2, this build supports 1; run the version that wrote it, or a newer one; no data was modified",
		}},
	}}}}
	noteBadVolume(notes, snap, snap.Nodes[0], pod)
	if len(notes.Problems) > 0 || len(notes.Progress) != 1 || notes.Progress[0].Reason != hwv1alpha1.ReasonRollbackRefused {
		t.Errorf("got problems %v and progress %v", notes.Problems, notes.Progress)
	}
}
