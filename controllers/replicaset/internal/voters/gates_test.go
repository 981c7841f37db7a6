package voters

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestAReadinessGateDoesNotStopAVoterChange(t *testing.T) {
	for _, containerReady := range []bool{true, false} {
		snap := fixture.Healthy()
		pod := snap.Pods[1000]
		pod.Spec.ReadinessGates = []corev1.PodReadinessGate{{ConditionType: "example.com/target"}}
		pod.Status.Conditions[0].Status = corev1.ConditionFalse
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: specs.ContainerName, Ready: containerReady}}
		if quorum := withoutStopped(snap); quorum.CaughtUp(snap.State.Voters[0]) != containerReady {
			t.Errorf("container ready: %t, voters: %+v", containerReady, quorum.Voters)
		}
	}
}
