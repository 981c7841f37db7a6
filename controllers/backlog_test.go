package controllers_test

import (
	"context"
	"slices"
	"sync"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

var _ = Describe("A backlog", func() {
	It("delays neither outages nor counts nor other ReplicaSets, and costs one write per Partition", func(ctx SpecContext) {
		const partitions, workers = 130, 8
		f, other := newTopicFixture(ctx), newFixture(ctx)
		f.start(ctx, nil)
		other.start(ctx, nil)
		Expect(api.Create(ctx, other.partition("orders", nil))).To(Succeed())
		other.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync)
		topic := createTopic(ctx, f.newTopic("big", partitions, func(s *hwv1alpha1.TopicSpec) { s.MinInSyncReplicas = ptr(int32(2)) }))
		f.cluster.Fence(2, true)
		f.settleTopics(ctx)
		var list hwv1alpha1.PartitionList
		Expect(api.List(ctx, &list, client.InNamespace(f.namespace))).To(Succeed())
		changes, err := watching.Watch(ctx, &hwv1alpha1.PartitionList{}, &client.ListOptions{Namespace: f.namespace, Raw: &metav1.ListOptions{ResourceVersion: list.ResourceVersion}})
		Expect(err).NotTo(HaveOccurred())
		DeferCleanup(changes.Stop)

		By("blocking all workers of the ReplicaSet")
		started, proceed := make(chan int32, 2*workers), make(chan struct{})
		release := sync.OnceFunc(func() { close(proceed) })
		DeferCleanup(release)
		for _, p := range list.Items {
			f.beforeReconcile(p.Name, func(context.Context) {
				select {
				case started <- p.Spec.Index:
				default:
				}
				<-proceed
			})
		}
		clusters.notify(cluster.Change{ReplicaSet: client.ObjectKey{Namespace: f.namespace, Name: setName.name}, Everything: true})
		blocked := make([]int32, workers)
		for i := range blocked {
			Eventually(started).Should(Receive(&blocked[i]))
		}

		By("changing every partition, and the last 3 that are queued to below min ISR")
		var outages []int32
		var records []metadata.Record
		for index := int32(partitions - 1); index >= 0; index-- {
			isr := []ident.NodeID{0, 1}
			if len(outages) < 3 && !slices.Contains(blocked, index) {
				outages, isr = append(outages, index), isr[:1]
			}
			records = append(records, &metadata.PartitionChangeRecord{
				TopicID: f.cluster.TopicID("big"), PartitionID: index, ISR: isr, Leader: 0, LeaderRecoveryState: metadata.NoLeaderRecoveryChanged,
			})
		}
		f.cluster.Commit(records...)
		Eventually(func() *hwv1alpha1.PartitionCounts { return f.getSet(ctx).Status.Partitions }).
			Should(HaveValue(Equal(hwv1alpha1.PartitionCounts{Total: partitions, UnderReplicated: partitions, UnderMinISR: 3})))
		f.awaitEnqueued()
		other.cluster.ISR("orders", 0, 0, 0, 1)
		other.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionFalse, hwv1alpha1.ReasonOutOfSync)
		Expect(started).To(BeEmpty(), "the ReplicaSet has exceeded its share of the workers")

		By("releasing one worker at a time")
		next := make([]int32, len(outages))
		for i := range next {
			proceed <- struct{}{}
			Eventually(started).Should(Receive(&next[i]))
		}
		Expect(next).To(ConsistOf(outages))

		By("releasing all workers")
		release()
		for range partitions {
			Eventually(changes.ResultChan()).Should(Receive(HaveField("Object", HaveField("Status.ISR", Not(ContainElement(int32(2)))))))
		}
		eventuallyTopic(ctx, topic, hwv1alpha1.TopicMinISRSatisfied, metav1.ConditionFalse, hwv1alpha1.ReasonNotEnoughInSync)
		Eventually(func() []string { return f.events(ctx, kindSet, "logs", hwv1alpha1.EventISRShrunk) }).
			Should(ContainElement(MatchRegexp(`^\d+ Partitions \(big-\d+, .*\), for example big-\d+: ISR is .*: broker 2 left, NodeFenced$`)))
		f.settle(ctx)
		Expect(changes.ResultChan()).NotTo(Receive())
		// A window that ends while the last writes are in flight leaves those their events.
		shrinks := slices.DeleteFunc(f.allEvents(ctx), func(e eventsv1.Event) bool {
			return e.Regarding.Kind != kindPartition || e.Reason != hwv1alpha1.EventISRShrunk
		})
		Expect(len(shrinks)).To(BeNumerically("<=", workers+len(outages)))
	})
})

var _ = Describe("The API server", func() {
	It("selects the Partitions of a topic", func(ctx SpecContext) {
		f := newFixture(ctx)
		for name, topic := range map[string]string{"t": "", "a": "t", "b": "u", "u": "t"} {
			Expect(api.Create(ctx, f.partition(name, func(p *hwv1alpha1.Partition) { p.Spec.Topic = topic }))).To(Succeed())
		}
		var selected hwv1alpha1.PartitionList
		Expect(api.List(ctx, &selected, client.InNamespace(f.namespace), client.MatchingFields{"spec.topic": "t"})).To(Succeed())
		Expect(selected.Items).To(HaveLen(2))
		set := client.ObjectKey{Namespace: f.namespace, Name: setName.name}
		for _, reader := range []client.Reader{api, withoutSelectableFields{api}} {
			Expect(caches.LivePartitionsOfTopic(ctx, reader, set, "t")).To(ConsistOf(HaveField("Name", "t"), HaveField("Name", "a"), HaveField("Name", "u")))
			Expect(caches.LivePartitionsOfTopic(ctx, reader, set, "u")).To(ConsistOf(HaveField("Name", "b")))
		}
	})
})

// withoutSelectableFields makes the API server reject field selectors, as it does with an older CRD. Its pages have 1 item.
type withoutSelectableFields struct{ client.Reader }

func (r withoutSelectableFields) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if (&client.ListOptions{}).ApplyOptions(options).FieldSelector != nil {
		return r.Reader.List(ctx, list, client.MatchingFields{"spec.unknown": "t"})
	}
	return r.Reader.List(ctx, list, append(options, client.Limit(1))...)
}
