package operations

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

func (f *fixture) scaleUp(ctx context.Context) {
	h, report := f.perform(ctx, operation{name: "3 to 5 brokers with rebalance", changes: 14}, func() { f.patch(ctx, `{"replicas":5}`) })
	Expect(h.stops).To(BeEmpty())
	Expect(f.ReplicaSet(ctx)).To(fw.HaveTrue(hwv1alpha1.ReplicaSetBalanced))
	expectSpreadOver(report, 5)
	expectPreferredLeaders(report)
	leaders := map[ident.NodeID]int{}
	for _, p := range report.Partitions {
		leaders[p.Leader]++
	}
	Expect(leaders).To(And(HaveLen(5), HaveEach(allPartitions/5)), "leaderships by broker")
}

func (f *fixture) scaleDown(ctx context.Context) {
	h, report := f.perform(ctx, operation{name: "5 to 3 brokers", changes: 12}, func() {
		f.patch(ctx, `{"replicas":3,"reassignment":{"maxBytesPerSecond":"1Gi"}}`) // The moves wait for the new throttle.
	})
	Expect(h.stopped()).To(Equal([]int32{4, 3}))
	expectSpreadOver(report, 3)
	for _, id := range h.stopped() {
		_, err := f.Pod(ctx, fw.PodName(id))
		Expect(err).To(fw.BeNotFound())
		Eventually(ctx, f.Events).WithArguments(hwv1alpha1.EventBrokerRemoved).Should(ContainElement(HaveField("Note", fw.Mention(id))))
	}
}

// expectSpreadOver asserts that so many brokers are registered, and that they all have the same number of replicas.
func expectSpreadOver(report workload.MonitorReport, brokers int) {
	GinkgoHelper()
	Expect(report.Racks).To(HaveLen(brokers), "registered brokers")
	replicas := map[ident.NodeID]int{}
	for _, p := range report.Partitions {
		for _, id := range p.Replicas {
			replicas[id]++
		}
	}
	Expect(replicas).To(And(HaveLen(brokers), HaveEach(allPartitions*workload.ReplicationFactor/brokers)), "replicas by broker")
}
