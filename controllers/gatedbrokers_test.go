package controllers_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

var _ = Describe("A broker with a readiness gate", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Pods = &hwv1alpha1.PodsSpec{ReadinessGates: []hwv1alpha1.ReadinessGate{{ConditionType: "example.com/target"}}}
		})
	})

	It("is unavailable while the gate is false, also outside a rolling update", func(ctx SpecContext) {
		pod := f.pods(ctx)["logs-1"]
		f.podStatus(ctx, pod, corev1.PodStatus{
			Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse}},
			ContainerStatuses: []corev1.ContainerStatus{{
				Name: specs.ContainerName, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
			}},
		})
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReplicasAvailable, metav1.ConditionFalse, hwv1alpha1.ReasonReadinessGateUnmet)
		ready := f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonReplicasUnavailable)
		Expect(ready.Message).To(HaveSuffix("logs-1 (example.com/target)"))
		f.eventuallySet(ctx, hwv1alpha1.ConditionReconciling, metav1.ConditionTrue, hwv1alpha1.ReasonInProgress)
		f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, metav1.ConditionFalse, hwv1alpha1.ReasonNotStalled)
	})

	It("is listed for the voters until its pod is ready", func(ctx SpecContext) {
		files := func() map[string]string {
			var config corev1.ConfigMap
			Expect(api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-nodes"}, &config)).To(Succeed())
			return config.Data
		}
		annotated := func() (names []string) {
			for name, pod := range f.pods(ctx) {
				if pod.Annotations["replication.highwater.dev/config-digest"] != "" {
					names = append(names, name)
				}
			}
			return names
		}

		f.removePod(ctx, "logs-1")
		Eventually(files).Should(HaveKeyWithValue(nodeapi.GatedBrokersFile, "[1]"))
		Eventually(annotated).Should(ConsistOf("logs-1000", "logs-1001", "logs-1002"))

		f.startPod(ctx, 1)
		Eventually(files).ShouldNot(HaveKey(nodeapi.GatedBrokersFile))
		Eventually(annotated).Should(BeEmpty())
	})
})
