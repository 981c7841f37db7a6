package controllers_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

var _ = Describe("An overdue transaction", func() {
	It("is shown until its leader confirms its end, also across a restart of the operator", func(ctx SpecContext) {
		const overdue = hwv1alpha1.PartitionTransactionOverdue
		f := newFixture(ctx)
		f.start(ctx, nil)
		Expect(api.Create(ctx, f.partition("orders", nil))).To(Succeed())
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync)
		f.settle(ctx)
		leader := ident.NodeID(*f.getPartition(ctx, "orders").Status.Leader)

		f.cluster.ReportTransactions(leader, "orders", nodeapi.OverdueTransaction{Reason: nodeapi.TransactionHanging, Message: "producer 7"})
		f.eventuallyPartition(ctx, "orders", overdue, metav1.ConditionTrue, hwv1alpha1.ReasonTransactionHanging)
		f.restartOperatorSilently(ctx)

		f.cluster.ReportTransactions(leader, "orders")
		Eventually(func() bool { return f.cluster.EndTransaction("orders", 0) }).Should(BeTrue())
		f.eventuallyPartition(ctx, "orders", overdue, metav1.ConditionFalse, hwv1alpha1.ReasonNoOverdueTransaction)
		Expect(f.events(ctx, kindPartition, "orders", hwv1alpha1.EventTransactionOverdue)).To(ConsistOf("TransactionHanging: producer 7"))
		Eventually(func() []string { return f.events(ctx, kindPartition, "orders", hwv1alpha1.EventTransactionResolved) }).Should(HaveLen(1))
	})
})
