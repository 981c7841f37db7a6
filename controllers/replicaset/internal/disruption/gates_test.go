package disruption

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const target = "example.com/target"

// setGate gives a pod whose container has long been ready a readiness gate, as the kubelet reports it.
func setGate(pod *corev1.Pod, status corev1.ConditionStatus) {
	pod.Spec.ReadinessGates = []corev1.PodReadinessGate{{ConditionType: target}}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: status}, {Type: target, Status: status}}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
		Name: specs.ContainerName, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(time.Unix(-3600, 0))}},
	}}
}

func TestLeadershipAndTheRollWaitForAReadinessGate(t *testing.T) {
	g, snap := NewWithT(t), fixture.Healthy()
	elector := fixture.NewElector(&snap, 1, false)
	snap.RS.Status.Disruptions = []hwv1alpha1.Disruption{{NodeID: 1, PodUID: "deleted"}}

	setGate(snap.Pods[1], corev1.ConditionFalse)
	view := NewView(snap, voters.Step{})
	records := Refresh(t.Context(), &findings.Log{}, &Memory{}, snap, view)
	g.Expect(records.All()).To(HaveLen(1))
	g.Expect(records.Awaited(view, 1)).To(Equal("readiness gate example.com/target of pod logs-1"))
	g.Expect(elector.Sizes).To(BeEmpty())
	g.Expect(view.Health[1]).To(Equal(gate.Down), "a slow load balancer does not make the pod broken")
	g.Expect(view.Stop(0).Allowed()).To(BeFalse())

	setGate(snap.Pods[1], corev1.ConditionTrue)
	g.Expect(Refresh(t.Context(), &findings.Log{}, &Memory{}, snap, NewView(snap, voters.Step{})).All()).To(BeEmpty())
	g.Expect(elector.Sizes).To(Equal([]int{1}))
}

func TestAGateThatIsFalseOnAllBrokersCanBeReverted(t *testing.T) {
	g, snap := NewWithT(t), fixture.Healthy()
	for id := range int32(3) {
		setGate(snap.Pods[id], corev1.ConditionFalse)
	}
	g.Expect(NewView(snap, voters.Step{}).Stop(0).Allowed()).To(BeTrue())
	fixture.Commit(&snap, &metadata.BrokerRegistrationChangeRecord{BrokerID: 1, BrokerEpoch: 1, Fenced: metadata.Fence})
	g.Expect(NewView(snap, voters.Step{}).Stop(0).Allowed()).To(BeFalse(), "a fenced broker is not only gated")
}

func TestABrokerWithoutARouteIsDownForClients(t *testing.T) {
	g, snap := NewWithT(t), fixture.Healthy()
	snap.Unrouted = map[int32]bool{1: true}
	view := NewView(snap, voters.Step{})
	g.Expect(view.Available(1)).To(BeFalse())
	g.Expect(Records{}.Awaited(view, 1)).To(Equal("a working route to broker 1"))
	g.Expect(view.Stop(0).Allowed()).To(BeFalse())
	g.Expect(view.Stop(1).Allowed()).To(BeTrue())
}
