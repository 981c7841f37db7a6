package controllers_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

var _ = Describe("A compaction problem", func() {
	It("is shown until its broker reports otherwise, also across a restart of the operator", core, func(ctx SpecContext) {
		const compacted = hwv1alpha1.PartitionCompacted
		f := newFixture(ctx)
		f.start(ctx, nil)
		Expect(api.Create(ctx, f.partition("orders", func(p *hwv1alpha1.Partition) {
			p.Spec.Config = map[string]hwv1alpha1.ConfigValue{"cleanup.policy": "compact"}
		}))).To(Succeed())
		f.eventuallyPartition(ctx, "orders", compacted, metav1.ConditionTrue, hwv1alpha1.ReasonNoCompactionProblem)
		f.settle(ctx)

		f.cluster.ReportCompaction(1, "orders", nodeapi.CompactionProblem{Reason: nodeapi.CompactionNoRoom, Replica: 1, Message: "no room"})
		f.eventuallyPartition(ctx, "orders", compacted, metav1.ConditionFalse, hwv1alpha1.ReasonCompactionNoRoom)
		f.restartOperatorSilently(ctx)

		f.cluster.ReportCompaction(1, "orders")
		f.eventuallyPartition(ctx, "orders", compacted, metav1.ConditionTrue, hwv1alpha1.ReasonNoCompactionProblem)
		Expect(f.events(ctx, kindPartition, "orders", hwv1alpha1.EventCompactionProblem)).To(ConsistOf("CompactionNoRoom: broker 1: no room"))

		change(ctx, f.getPartition(ctx, "orders"), func(p *hwv1alpha1.Partition) { p.Spec.Config["cleanup.policy"] = "delete" })
		Eventually(func() []metav1.Condition { return f.getPartition(ctx, "orders").Status.Conditions }).
			ShouldNot(ContainElement(HaveField("Type", compacted)))
	})
})
