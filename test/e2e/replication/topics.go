package replication

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("A Topic", Ordered, Label("topics"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{Manifests: fw.Samples, MaxRestartBackoff: time.Second})

	kubectl := func(ctx context.Context, args ...string) (string, error) {
		return c.Kubectl(ctx, append([]string{"-n", c.Namespace}, args...)...)
	}
	create := func(ctx context.Context, name string, partitions int32) {
		GinkgoHelper()
		t := highwatertest.NewTopic(c.ReplicaSet(ctx), name, partitions, 3)
		t.Spec.DeletionPolicy = new(hwv1alpha1.DeletionDelete)
		Expect(c.Client.Create(ctx, t)).To(Succeed())
	}
	resize := func(ctx context.Context, name string, partitions int) error {
		_, err := kubectl(ctx, "patch", "hwt", name, "--type=merge", "-p", fmt.Sprintf(`{"spec":{"partitions":%d}}`, partitions))
		return err
	}
	topic := func(ctx context.Context, name string) (*hwv1alpha1.Topic, error) {
		t := &hwv1alpha1.Topic{}
		return t, c.Client.Get(ctx, c.Key(name), t)
	}
	awaitApplied := func(ctx context.Context, name string) *hwv1alpha1.Topic {
		GinkgoHelper()
		Eventually(ctx, topic).WithArguments(name).Within(fw.Seconds(180)).Should(And(
			fw.HaveTrue(hwv1alpha1.TopicReady), fw.HaveTrue(hwv1alpha1.TopicInSync), fw.HaveFalse(hwv1alpha1.ConditionReconciling)))
		return fw.Must(topic(ctx, name))
	}
	partitionsOf := func(ctx context.Context, name string) []hwv1alpha1.Partition {
		var list hwv1alpha1.PartitionList
		Expect(c.Client.List(ctx, &list, client.InNamespace(c.Namespace), client.MatchingLabels{hwv1alpha1.TopicLabel: name})).To(Succeed())
		return list.Items
	}
	awaitKafkaTopicGone := func(ctx context.Context, name string) {
		GinkgoHelper()
		admin := kadm.NewClient(newClient(c))
		Eventually(ctx, func() (kadm.TopicDetails, error) { return admin.ListTopics(ctx) }).ShouldNot(HaveKey(name))
	}

	It("maps keys only by the counts in its spec, although the operator is killed while it is created and grown", func(ctx SpecContext) {
		producer := startKeyedProducer(c, "keyed")
		killOnceAPartitionExists := func(beyond int) {
			Eventually(ctx, func() int { return len(partitionsOf(ctx, "keyed")) }).ProbeEvery(5 * time.Millisecond).Should(BeNumerically(">", beyond))
			Eventually(ctx, c.KillOperator).Should(Succeed())
			fw.Logf("killed the operator at %d Partitions", len(partitionsOf(ctx, "keyed")))
		}
		create(ctx, "keyed", 24)
		killOnceAPartitionExists(0)
		Expect(awaitApplied(ctx, "keyed").Status.Origin).To(Equal(hwv1alpha1.OriginCreated))
		producer.awaitRound(ctx)

		Expect(resize(ctx, "keyed", 48)).To(Succeed())
		killOnceAPartitionExists(24)
		Expect(awaitApplied(ctx, "keyed").Status.ReadyPartitions).To(BeEquivalentTo(48))
		Eventually(ctx, producer.seenCounts).Should(ContainElement(48))
		producer.awaitRound(ctx)
		Expect(producer.seenCounts()).To(Equal([]int{24, 48}))
		Expect(resize(ctx, "keyed", 24)).To(MatchError(ContainSubstring("partitions cannot be decreased")))

		By("deleting all its Partitions")
		Expect(c.Client.DeleteAllOf(ctx, &hwv1alpha1.Partition{}, client.InNamespace(c.Namespace), client.MatchingLabels{hwv1alpha1.TopicLabel: "keyed"})).To(Succeed())
		Eventually(ctx, partitionsOf).WithArguments("keyed").Should(And(HaveLen(48), HaveEach(HaveField("Status.ISR", HaveLen(3)))))
		producer.verify(ctx, c, "keyed")
		fw.Logf("%s", fw.Must(kubectl(ctx, "get", "hwt", "-o", "wide")))

		By("deleting it in the foreground")
		fw.Must(kubectl(ctx, "delete", "hwt", "keyed", "--cascade=foreground"))
		Expect(partitionsOf(ctx, "keyed")).To(BeEmpty())
		awaitKafkaTopicGone(ctx, "keyed")
	}, fw.Limit(10*time.Minute))

	It("serves a share consumer, and is QueueBlocked until its dead-letter topic exists", Label("queues"),
		func(ctx SpecContext) { reportsBlockedQueue(ctx, c) }, fw.Limit(5*time.Minute))

	It("leaves standalone Partitions when it is orphaned, and takes them over again without moving data", func(ctx SpecContext) {
		create(ctx, "ledger", 3)
		before := awaitApplied(ctx, "ledger")
		producer := startKeyedProducer(c, "ledger")
		producer.awaitRound(ctx)
		placement := func() (all [][]int32) {
			for _, p := range partitionsOf(ctx, "ledger") {
				all = append(all, append(slices.Clone(p.Status.Assignment), *p.Status.PartitionEpoch))
			}
			return all
		}
		placed := placement()

		fw.Must(kubectl(ctx, "delete", "hwt", "ledger", "--cascade=orphan"))
		Expect(partitionsOf(ctx, "ledger")).To(And(HaveLen(3), HaveEach(HaveField("OwnerReferences", BeEmpty()))))
		c.EditPartition(ctx, "ledger-0", func(s *hwv1alpha1.PartitionSpec) { s.DeletionPolicy = new(hwv1alpha1.DeletionDelete) })
		Eventually(ctx, c.Partition).WithArguments("ledger-0").Should(HaveField("Status.DeletionPolicy", hwv1alpha1.DeletionDelete))

		create(ctx, "ledger", 3)
		Expect(awaitApplied(ctx, "ledger").Status).To(And(HaveField("TopicID", before.Status.TopicID), HaveField("Origin", hwv1alpha1.OriginAdopted)))
		Expect(partitionsOf(ctx, "ledger")).To(And(HaveLen(3), HaveEach(HaveField("OwnerReferences", HaveLen(1)))))
		Expect(placement()).To(Equal(placed))
		producer.verify(ctx, c, "ledger")
	}, fw.Limit(5*time.Minute))

	It("goes without Partition objects and back, although the operator is killed, and keeps its records",
		func(ctx SpecContext) {
			patch := func(spec string) {
				fw.Must(kubectl(ctx, "patch", "hwt", "wide", "--type=merge", "-p", `{"spec":`+spec+`}`))
			}
			create(ctx, "wide", 24)
			before := awaitApplied(ctx, "wide")
			producer := startKeyedProducer(c, "wide")
			producer.awaitRound(ctx)
			patch(`{"partitionObjects":"None"}`)
			Eventually(ctx, func() int { return len(partitionsOf(ctx, "wide")) }).ProbeEvery(5 * time.Millisecond).
				Should(BeNumerically("<", 24))
			Eventually(ctx, c.KillOperator).Should(Succeed())
			awaitApplied(ctx, "wide")
			Expect(partitionsOf(ctx, "wide")).To(HaveLen(1), "deletionPolicy Delete keeps a witness")

			By("lowering the replication factor, and pinning a partition")
			patch(`{"replicationFactor":2}`)
			pin := &hwv1alpha1.Partition{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: "hot"},
				Spec: hwv1alpha1.PartitionSpec{
					ReplicaSetRef: before.Spec.ReplicaSetRef, ManagedBy: hwv1alpha1.ManagedByTopic, Topic: "wide",
					Index:      3,
					Assignment: []int32{2, 1},
				}}
			Expect(c.Client.Create(ctx, pin)).To(Succeed())
			Eventually(ctx, c.Partition).WithArguments("hot").Should(HaveField("Status.Assignment", []int32{2, 1}))
			awaitApplied(ctx, "wide")

			By("freezing a broker")
			signal := func(s syscall.Signal) {
				fw.Must(localkube.Signal(c.Local.Dir(), c.Namespace+"/"+specs.PodName(c.ReplicaSet(ctx), 1), s))
			}
			signal(localkube.Pause)
			Eventually(ctx, topic).WithArguments("wide").
				Should(And(fw.HaveFalse(hwv1alpha1.TopicInSync), HaveField("Status.WorstPartitions", HaveLen(8))))
			signal(localkube.Resume)
			awaitApplied(ctx, "wide")
			explain := exec.CommandContext(ctx, fw.CLI(), "partition", "wide/7", "-n", c.Namespace, "--kubeconfig",
				c.Kubeconfig())
			output, _ := explain.CombinedOutput() // A replica that has just rejoined can give exit code 4.
			Expect(string(output)).To(ContainSubstring("Topic wide, without a Partition object"))

			patch(`{"partitionObjects":"All"}`)
			Expect(awaitApplied(ctx, "wide").Status.TopicID).To(Equal(before.Status.TopicID))
			Expect(partitionsOf(ctx, "wide")).To(And(HaveLen(23), HaveEach(HaveField("Status.Assignment", HaveLen(2)))))
			producer.verify(ctx, c, "wide")
			fw.Must(kubectl(ctx, "delete", "hwt/wide", "hwp/hot"))
			awaitKafkaTopicGone(ctx, "wide")
		}, fw.Limit(10*time.Minute))

	It("is picked up by an operator that started before its CRD was installed", func(ctx SpecContext) {
		const crd = "config/crd/bases/replication.highwater.dev_topics.yaml"
		fw.Must(c.Kubectl(ctx, "delete", "-f", fw.Path(crd)))
		Eventually(ctx, c.KillOperator).Should(Succeed())
		c.EditPartition(ctx, fw.Topic, func(s *hwv1alpha1.PartitionSpec) { s.MinInSyncReplicas = new(int32(1)) })
		Eventually(ctx, c.Partition).WithArguments(fw.Topic).Within(fw.Seconds(120)).Should(fw.HaveTrue(hwv1alpha1.PartitionAccepted))

		fw.Must(c.Kubectl(ctx, "apply", "--server-side", "-f", fw.Path(crd)))
		fw.Must(c.Kubectl(ctx, "wait", "--for=condition=Established", "-f", fw.Path(crd)))
		Eventually(ctx, func() (string, error) { return kubectl(ctx, "apply", "-f", fw.Path("config/samples/topics")) }).Should(ContainSubstring("payments"))
		Expect(awaitApplied(ctx, "payments").Status.ReadyPartitions).To(BeEquivalentTo(6))
	}, fw.Limit(5*time.Minute))

	It("does not keep its namespace from being deleted", func(ctx SpecContext) {
		namespace := fw.RestrictedNamespace("short-lived")
		rs := highwatertest.NewReplicaSet(namespace.Name, "small", 1)
		t := highwatertest.NewTopic(rs, "events", 4, 1)
		t.Spec.DeletionPolicy = new(hwv1alpha1.DeletionDelete)
		for _, object := range []client.Object{namespace, t, rs} {
			Expect(c.Client.Create(ctx, object)).To(Succeed())
		}
		Eventually(ctx, c.Local.Object(t)).Within(fw.Seconds(180)).Should(fw.HaveTrue(hwv1alpha1.TopicReady))
		Expect(c.Client.Delete(ctx, namespace)).To(Succeed())
		Eventually(ctx, func() error {
			return c.Client.Get(ctx, client.ObjectKeyFromObject(namespace), namespace)
		}).Within(fw.Seconds(240)).Should(fw.BeNotFound())
	}, fw.Limit(10*time.Minute))
})
