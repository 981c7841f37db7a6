package controllers_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// windowFrom sets a daily maintenance window of 4 hours that starts so many hours from now.
func windowFrom(hours int) func(*spec) {
	at := func(hours int) hwv1alpha1.TimeOfDay {
		return hwv1alpha1.TimeOfDay(time.Now().UTC().Add(time.Duration(hours) * time.Hour).Format("15:04"))
	}
	return func(s *spec) {
		s.UpdateStrategy = &hwv1alpha1.UpdateStrategy{Maintenance: &hwv1alpha1.MaintenanceSpec{Windows: []hwv1alpha1.MaintenanceWindow{{Start: at(hours), End: at(hours + 4)}}}}
	}
}

var _ = Describe("Outside a maintenance window", func() {
	var f *fixture
	var replaced func() []string
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) { windowFrom(10)(&rs.Spec) })
		replaced = f.replacedSince(context.WithoutCancel(ctx))
	})

	It("only broken pods restart, and evictions stay possible", core, func(ctx SpecContext) {
		f.edit(ctx, brokersOnly)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonAwaitingMaintenanceWindow, "the restart of nodes 0, 1, 2 waits")
		f.restartOperatorSilently(ctx)
		Expect(minAvailable(ctx, f)()).To(Equal(5))

		f.volumeLost(ctx, "logs-1")
		f.startPod(ctx, 1)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonAwaitingMaintenanceWindow, "the restart of nodes 0, 2 waits")
		Expect(replaced()).To(ConsistOf("logs-1"))

		By("stopping after the current node when the window closes")
		f.edit(ctx, windowFrom(-1))
		f.awaitNewPod(ctx, 0)
		f.edit(ctx, windowFrom(10))
		f.startPod(ctx, 0)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonAwaitingMaintenanceWindow, "the restart of nodes 2 waits")
		f.settle(ctx)
		Expect(replaced()).To(ConsistOf("logs-0", "logs-1"))
	})

	It("a deleted PVC is replaced", func(ctx SpecContext) {
		f.deleteClaim(ctx, 1)
		Eventually(replaced).Should(ConsistOf("logs-1"))
	})

	It("an invalid spec is reported immediately", func(ctx SpecContext) {
		f.edit(ctx, func(s *spec) {
			s.Quorum.Scheduling = &hwv1alpha1.SchedulingSpec{NodeSelector: map[string]hwv1alpha1.LabelText{"a b": "c"}}
		})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonResourceRejected, "correct spec.quorum.scheduling.nodeSelector")
		Expect(replaced()).To(BeEmpty())
	})
})

var _ = Describe("A listener's new port that waits", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		f.start(ctx, withFields("tls: {}, listeners: [{name: a, port: 9097, type: ClusterIP, tls: true, authentication: [Certificate]}]"))
		f.topic("a", []int32{0, 1, 2})
		f.edit(ctx, windowFrom(10))
		f.edit(ctx, func(s *spec) { s.DeclaredListeners()[0].Port = 9099 })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonAwaitingMaintenanceWindow, "for spec.listeners waits")
	})

	It("reaches neither an evicted nor an added broker", core, func(ctx SpecContext) {
		service := f.externalServices(ctx)["logs-9097-1"].UID
		f.restartOperator(ctx)
		f.removePod(ctx, "logs-1")
		f.edit(ctx, func(s *spec) { s.Replicas = 4 })
		for _, id := range []int32{1, 3} {
			Expect(specs.ServedListeners(new(f.awaitNewPod(ctx, id)))).To(ConsistOf(HaveField("Port", int32(9097))))
			Eventually(func() map[string]string { return f.pods(ctx)[podName(id)].Annotations }).Should(
				HaveKeyWithValue(specs.AdvertisedAnnotation(9097), HaveSuffix(".svc:9097")))
			var secret corev1.Secret
			key := client.ObjectKey{Namespace: f.namespace, Name: specs.NodeSecretName(f.getSet(ctx), id)}
			Expect(api.Get(ctx, key, &secret)).To(Succeed())
			Expect(secret.Data).To(HaveKey(ContainSubstring("9097")))
			f.startPod(ctx, id)
		}
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonAwaitingMaintenanceWindow, "nodes 0, 1, 2, 3 for spec.listeners")
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing)
		Expect(f.externalServices(ctx)["logs-9097-1"].UID).To(Equal(service))
	})

	It("is reported while a pause splits it, and finishes after the window has closed", func(ctx SpecContext) {
		f.edit(ctx, windowFrom(-1))
		f.awaitNewPod(ctx, 0)
		f.edit(ctx, windowFrom(10))
		f.edit(ctx, func(s *spec) { s.Paused = true })
		f.startPod(ctx, 0)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReplicasAvailable, metav1.ConditionFalse, hwv1alpha1.ReasonLeadersUnreachable)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonReplicasUnavailable)

		f.edit(ctx, func(s *spec) { s.Paused = false })
		Expect(f.finishRoll(ctx)).To(Equal([]int32{1, 2}))
	})
})
