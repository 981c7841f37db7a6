package disruption

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// deletionRecorder accepts events and records the options of each deletion.
type deletionRecorder struct {
	client.Client
	deletions []*client.DeleteOptions
}

func (*deletionRecorder) Create(context.Context, client.Object, ...client.CreateOption) error {
	return nil
}

func (d *deletionRecorder) Delete(_ context.Context, _ client.Object, options ...client.DeleteOption) error {
	d.deletions = append(d.deletions, (&client.DeleteOptions{}).ApplyOptions(options))
	return nil
}

// An operator that has lost its Lease may finish a reconciliation after its successor has acted.
func TestLateDeletionCannotHitAnotherPodOrIgnoreANewSpec(t *testing.T) {
	snap := fixture.Healthy()
	pod := snap.Pods[0]
	pod.UID = "checked"
	verdict := NewView(snap, voters.Step{}).Stop(0)
	try := func(live *resolved.ReplicaSet, verdict gate.Verdict, pod *corev1.Pod) ([]*client.DeleteOptions, error) {
		server := &deletionRecorder{}
		api := fixture.API(snap.RS, server, &fixture.LiveObjects{RS: live})
		err := DeleteLivingPod(t.Context(), api, verdict, pod, hwv1alpha1.EventNodeStopping, "it is outdated")
		return server.deletions, err
	}

	sent, err := try(snap.RS, verdict, pod)
	if err != nil || len(sent) != 1 {
		t.Fatalf("a permitted deletion sent %d requests: %v", len(sent), err)
	}
	if p := sent[0].Preconditions; p == nil || p.UID == nil || *p.UID != pod.UID {
		t.Errorf("preconditions %+v, want the pod's UID", p)
	}
	if p := sent[0].PropagationPolicy; p != nil && *p != metav1.DeletePropagationBackground {
		t.Errorf("propagation %s lets the pod's dependents delay its replacement", *p)
	}

	edited := snap.RS.DeepCopy()
	edited.Generation++
	if sent, err := try(edited, verdict, pod); !errors.Is(err, kube.ErrStale) || len(sent) > 0 {
		t.Errorf("after a change of the spec: %d deletions, error %v", len(sent), err)
	}
	successor := pod.DeepCopy()
	successor.UID = "successor"
	if sent, err := try(snap.RS, verdict, successor); err == nil || len(sent) > 0 {
		t.Errorf("for the node's next pod: %d deletions, error %v", len(sent), err)
	}
}
