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
	"github.com/highwater-io/highwater/pkg/nodefact"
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
	restartBroker2 := func(ctx SpecContext) {
		broker, _ := f.cluster.Image().Broker(2)
		f.cluster.Commit(&metadata.BrokerRegistrationChangeRecord{BrokerID: 2, BrokerEpoch: broker.Epoch, InControlledShutdown: metadata.ControlledShutdown})
		isr(0, 1)
		f.cluster.Fence(2, true)
		f.cluster.Restart(2, directoryOf(f.claim(ctx, 2)))
	}
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		f.start(ctx, nil)
		Expect(api.Create(ctx, f.partition("orders", func(p *hwv1alpha1.Partition) { p.Spec.MinInSyncReplicas = ptr(int32(2)) }))).To(Succeed())
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync)
	})

	It("reports a shutdown after the broker has registered again", func(ctx SpecContext) {
		disconnected(ctx, func() { restartBroker2(ctx) })
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionFalse, hwv1alpha1.ReasonNodeShuttingDown)
		Expect(events(ctx, hwv1alpha1.EventISRShrunk)).To(ConsistOf("ISR is [0, 1]: broker 2 left, NodeShuttingDown"))
	})

	It("reports a shutdown after the replica has rejoined, once", func(ctx SpecContext) {
		disconnected(ctx, func() {
			restartBroker2(ctx)
			isr(0, 1, 2)
		})
		disconnected(ctx, func() { f.cluster.ISR("orders", 0, 1, 0, 1, 2) })
		Expect(events(ctx, hwv1alpha1.EventISRShrunk)).To(ConsistOf("ISR was [0, 1]: broker 2 left, NodeShuttingDown"))
		Expect(events(ctx, hwv1alpha1.EventISRExpanded)).To(ConsistOf("ISR is [0, 1, 2]: broker 2 joined"))
		Expect(events(ctx, hwv1alpha1.EventUnderMinISR)).To(BeEmpty())
	})

	It("reports a min-ISR violation that has ended, and each exit's cause", func(ctx SpecContext) {
		disconnected(ctx, func() {
			isr(0, 1)
			lagged, _ := f.cluster.Partition("orders", 0)
			f.cluster.Fact(0, "orders", nodefact.Fact{Replica: 2, PartitionEpoch: lagged.PartitionEpoch, Reason: cluster.ReasonLagTimeExceeded, LagOffsets: 7, LagMillis: 4000})
			f.cluster.Fence(1, true)
			isr(0)
			f.cluster.Fence(1, false)
			isr(0, 1, 2)
		})
		Expect(events(ctx, hwv1alpha1.EventISRShrunk)).To(ConsistOf(
			"ISR was [0, 1]: broker 2 left, LagTimeExceeded: 4s and 7 records behind", "ISR was [0]: broker 1 left, NodeFenced"))
		Expect(events(ctx, hwv1alpha1.EventUnderMinISR)).To(ConsistOf("ISR was [0] and minInSyncReplicas is 2: writes with acks=all were rejected"))
		Expect(events(ctx, hwv1alpha1.EventMinISRRestored)).To(HaveLen(1))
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

	It("shows the new reason of a replica that rejoined and left again", func(ctx SpecContext) {
		restartBroker2(ctx)
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionFalse, hwv1alpha1.ReasonNodeShuttingDown)
		disconnected(ctx, func() {
			isr(0, 1, 2)
			f.cluster.Fence(2, true)
			isr(0, 1)
		})
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionFalse, hwv1alpha1.ReasonNodeFenced)
	})
})
