package controllers_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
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
