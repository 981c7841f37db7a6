package controllers_test

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

var _ = Describe("ISR changes while the operator cannot reach the quorum", func() {
	var f *fixture
	isr := func(ids ...ident.NodeID) { f.cluster.ISR("orders", 0, metadata.NoLeaderChange, ids...) }
	events := func(ctx SpecContext, reason string) []string { return f.events(ctx, kindPartition, "orders", reason) }
	disconnected := func(ctx SpecContext, changes func()) {
		GinkgoHelper()
		f.cluster.Lose(cluster.Disconnected, time.Now())
		changes()
		f.cluster.Follow(1000, 1)
		committed, _ := f.cluster.Partition("orders", 0)
		Eventually(func() *int32 { return f.getPartition(ctx, "orders").Status.PartitionEpoch }).Should(HaveValue(Equal(committed.PartitionEpoch)))
		f.settle(ctx)
	}
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		f.start(ctx, nil)
		Expect(api.Create(ctx, f.partition("orders", func(p *hwv1alpha1.Partition) { p.Spec.MinInSyncReplicas = ptr(int32(2)) }))).To(Succeed())
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync)
	})

	It("reports a min-ISR violation whose cause is still out of sync", func(ctx SpecContext) {
		disconnected(ctx, func() {
			isr(0, 2)
			isr(0)
			isr(0, 1)
		})
		Expect(events(ctx, hwv1alpha1.EventUnderMinISR)).To(ConsistOf(HavePrefix("ISR was [0] ")))
		Expect(events(ctx, hwv1alpha1.EventMinISRRestored)).To(ConsistOf(HavePrefix("ISR is [0, 1] ")))
	})

	It("does not take a later corruption or fencing for the cause of an exit", func(ctx SpecContext) {
		disconnected(ctx, func() {
			isr(0, 1)
			f.cluster.Directory("orders", 0, 2, ident.LostDirectory)
			f.cluster.Fence(2, true)
		})
		Eventually(func() []string { return events(ctx, hwv1alpha1.EventISRShrunk) }).Should(ConsistOf("ISR is [0, 1]: broker 2 left, OutOfSync"))
	})
})
