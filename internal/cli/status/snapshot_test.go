package status

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/internal/cli/clitest"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
)

func TestRestrictedReportRevealsNothingAboutOtherTopics(t *testing.T) {
	own, other := gatetest.Partition{Replicas: ids{0, 1, 2}, ISR: ids{0, 1}, MinISR: 2}, gatetest.Partition{Replicas: ids{2}, MinISR: 1}
	o := observe(clitest.New(gatetest.Image(own, other), 3, 2))
	o.set(hwv1alpha1.ReplicaSetProgressing, metav1.ConditionTrue, hwv1alpha1.ReasonRollBlocked, "t1 would be offline")
	o.set(hwv1alpha1.ReplicaSetBalanced, metav1.ConditionFalse, "Skewed", "t1 is too large")
	o.pods[2].Status = corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
		State:                corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
		LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Message: "cannot open t1"}},
	}}}
	visible := []partitionstate.State{{Key: partitionstate.Key{Topic: "t0"}, Assignment: []int32{0, 1, 2}, ISR: []int32{0, 1}}}

	for _, live := range []bool{true, false} {
		if !live {
			o.metadata, o.metadataErr = nil, session.ErrForbidden
		}
		whole := snapshotOf(o)
		restricted := whole.Restrict(visible)
		r := restricted.Report
		if document, _ := json.Marshal([]any{r, restricted.States, restricted.Pods}); strings.Contains(string(document), "t1") {
			t.Errorf("live %t: the other topic appears in %s", live, document)
		}
		want := []string{"1 partition with a replica out of sync.", "Node 2 (logs-2): the broker is Fenced; its pod is CrashLoopBackOff."}
		if r.Health != Degraded || r.Counts.Total != 1 || !slices.Equal(r.Problems, want) {
			t.Errorf("live %t: %s with %d partitions and the problems %q", live, r.Health, r.Counts.Total, r.Problems)
		}
		if live && (*r.Nodes[2].Replicas != 1 || restricted.States[0].MinISR != 2) {
			t.Errorf("broker 2 has %d replicas, and the partition is %+v", *r.Nodes[2].Replicas, restricted.States[0])
		}
		if again := snapshotOf(o).Report; again.Health != Unavailable || !strings.Contains(again.Nodes[2].Problem, "cannot open t1") {
			t.Errorf("live %t: Restrict has changed its input: %q", live, again.Problems)
		}
	}
}
