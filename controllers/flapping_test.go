package controllers_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

var _ = Describe("A Partition with a replica that flaps", func() {
	// countWrites counts what the API server tells of writes to objects of a kind.
	countWrites := func(ctx context.Context, f *fixture, list client.ObjectList, object client.Object) *atomic.Int64 {
		GinkgoHelper()
		var writes atomic.Int64
		changes, err := watching.Watch(ctx, list, &client.ListOptions{
			Namespace: f.namespace, Raw: &metav1.ListOptions{ResourceVersion: object.GetResourceVersion()},
		})
		Expect(err).NotTo(HaveOccurred())
		DeferCleanup(changes.Stop)
		go func() {
			for range changes.ResultChan() {
				writes.Add(1)
			}
		}()
		return &writes
	}

	It("says so once, is written seldom, and shows the last state", func(ctx SpecContext) {
		f := newFixture(ctx)
		f.start(ctx, nil)
		Expect(api.Create(ctx, f.partition("orders", func(p *hwv1alpha1.Partition) { p.Spec.MinInSyncReplicas = ptr(int32(2)) }))).To(Succeed())
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		events := func(reason string) func() []string {
			return func() []string { return f.events(ctx, kindPartition, "orders", reason) }
		}
		const flaps = 50
		Eventually(func() *hwv1alpha1.PartitionCounts { return f.getSet(ctx).Status.Partitions }).Should(HaveValue(Equal(hwv1alpha1.PartitionCounts{Total: 1})))
		writes, began := countWrites(ctx, f, &hwv1alpha1.PartitionList{}, f.getPartition(ctx, "orders")), time.Now()
		writesOfSet := countWrites(ctx, f, &hwv1alpha1.ReplicaSetList{}, f.getSet(ctx))
		flap := func() {
			before, _ := f.cluster.Partition("orders", 0)
			f.cluster.Fact(0, "orders", nodeapi.Fact{Replica: 2, PartitionEpoch: before.PartitionEpoch + 1, Reason: cluster.ReasonLagTimeExceeded, LagOffsets: 9, LagMillis: 4000})
			f.cluster.ISR("orders", 0, metadata.NoLeaderChange, 0, 1)
		}
		for range 3 { // each of them seen
			flap()
			f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionFalse, hwv1alpha1.ReasonLagTimeExceeded)
			f.cluster.ISR("orders", 0, metadata.NoLeaderChange, 0, 1, 2)
			f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync)
		}
		Eventually(events(hwv1alpha1.EventISRFlapping)).Should(ConsistOf(
			MatchRegexp(`^replica 2 has left the ISR 3 times in [0-9.]+m?s, most recently due to LagTimeExceeded; until it stabilizes`)))
		for range flaps - 3 {
			flap()
			f.reconcile(ctx)
			f.cluster.ISR("orders", 0, metadata.NoLeaderChange, 0, 1, 2)
			f.reconcile(ctx)
		}
		took := time.Since(began)
		flap() // and it stays out
		last, _ := f.cluster.Partition("orders", 0)
		Eventually(func() *int32 { return f.getPartition(ctx, "orders").Status.PartitionEpoch }).Should(HaveValue(Equal(last.PartitionEpoch)))
		shown := f.getPartition(ctx, "orders").Status
		Expect(shown.ISR).To(Equal([]int32{0, 1}))
		Expect(shown.Replicas[2].State).To(Equal(hwv1alpha1.ReplicaCatchingUp))
		Expect(shown.Replicas[2].Flapping.Exits).To(BeEquivalentTo(flaps + 1))
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionFalse, hwv1alpha1.ReasonLagTimeExceeded)

		// Two for each flap that was seen, and one more for a reason that came late; then one for each pause.
		bound := 3*3 + int64(took/flappingRule.Pause) + 2
		Expect(writes.Load()).To(BeNumerically("<=", bound))
		AddReportEntry("writes", fmt.Sprintf("%d flaps in %s: %d writes, at most %d", flaps+1, took.Round(time.Millisecond), writes.Load(), bound))
		// The ReplicaSet, which counts: ten at once, and one for each pace; it shows the last state too.
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetPartitionsInSync, metav1.ConditionFalse, hwv1alpha1.ReasonUnderReplicated)
		bound = 10 + int64(time.Since(began)/pace) + 2
		Expect(writesOfSet.Load()).To(BeNumerically("<=", bound))
		AddReportEntry("writes of the ReplicaSet", fmt.Sprintf("%d, at most %d", writesOfSet.Load(), bound))
		Expect(events(hwv1alpha1.EventISRShrunk)()).To(HaveLen(2))
		Expect(events(hwv1alpha1.EventISRExpanded)()).To(HaveLen(2))
		Expect(events(hwv1alpha1.EventISRFlapping)()).To(HaveLen(1))

		// Below the minimum is told at once, the episode or not.
		f.cluster.ISR("orders", 0, metadata.NoLeaderChange, 0)
		f.settle(ctx)
		Expect(events(hwv1alpha1.EventUnderMinISR)()).To(HaveLen(1))
		f.cluster.ISR("orders", 0, metadata.NoLeaderChange, 0, 1, 2)
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetPartitionsInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync)
		Expect(events(hwv1alpha1.EventISRSettled)()).To(BeEmpty())

		// The status has the whole state of the episode, so backdating it leaves at most 2 s until it ends.
		Eventually(func() error {
			p := f.getPartition(ctx, "orders")
			episode := p.Status.Replicas[2].Flapping
			episode.LastChange = metav1.NewTime(time.Now().Add(2*time.Second - flappingRule.Calm))
			episode.Since = metav1.NewTime(episode.LastChange.Add(-time.Minute))
			return report.NewStatuses(kindPartition, api).Apply(ctx, p, &p.Status)
		}).Should(Succeed())
		Eventually(events(hwv1alpha1.EventISRSettled)).Should(ConsistOf(MatchRegexp(
			`^ISR is \[0, 1, 2\]: since .*, replica 2 has been in sync, after leaving it [0-9]+ times in `)))
		Eventually(func() *hwv1alpha1.ReplicaFlapping { return f.getPartition(ctx, "orders").Status.Replicas[2].Flapping }).Should(BeNil())
		f.silent(ctx, f.cluster.ForgetFacts)
	})
})
