package copies

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// The topics of docs/backup.md, and its sections.
const (
	orders          = "orders"
	ordersRestored  = "orders-restored"
	orderPartitions = 3

	deletedTopic = "Undo a deleted topic"
	badRetention = "Undo a bad retention"
	lostVolume   = "Recover after giving up a volume"
)

func order(partition int32, offset int64) string {
	return fmt.Sprintf("order %d/%d", partition, offset)
}

// writeOrders fills a range of offsets in each partition.
func (s site) writeOrders(ctx context.Context, from, below int64) {
	GinkgoHelper()
	var records []*kgo.Record
	for partition := range int32(orderPartitions) {
		for offset := from; offset < below; offset++ {
			records = append(records, &kgo.Record{Topic: orders, Partition: partition, Value: []byte(order(partition, offset))})
		}
	}
	Expect(s.client(ctx).ProduceSync(ctx, records...).FirstErr()).To(Succeed())
}

// expectOrders asserts that each partition has exactly a range of offsets.
func (s site) expectOrders(ctx context.Context, topic string, from, below int64) {
	GinkgoHelper()
	for partition := range int32(orderPartitions) {
		got, want := map[int64]string{}, map[int64]string{}
		for _, r := range fw.Must(workload.ReadPartition(ctx, topic, partition, kgo.SeedBrokers(s.seeds(ctx)...))) {
			got[r.Offset] = string(r.Value)
		}
		for offset := from; offset < below; offset++ {
			want[offset] = order(partition, offset)
		}
		Expect(got).To(Equal(want), "%s-%d", topic, partition)
	}
}

// createWithRecord creates a Kafka topic without a Topic, and returns its id.
func (s site) createWithRecord(ctx context.Context, topic, value string) kadm.TopicID {
	GinkgoHelper()
	created := fw.Must(s.admin(ctx).CreateTopic(ctx, 1, 3, nil, topic))
	Expect(s.client(ctx).ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr()).To(Succeed())
	return created.ID
}

func (s site) expectOnlyRecord(ctx context.Context, topic, value string) {
	GinkgoHelper()
	Expect(workload.ReadPartition(ctx, topic, 0, kgo.SeedBrokers(s.seeds(ctx)...))).To(ConsistOf(HaveField("Value", []byte(value))))
}

// restoreTopic creates a Topic in a namespace that restores 1 partition.
func (s site) restoreTopic(ctx context.Context, namespace, name, source, at string) *hwv1alpha1.Topic {
	GinkgoHelper()
	t := highwatertest.NewTopic(s.set, name, 1, 3)
	t.Namespace, t.Spec.ReplicaSetRef.Namespace = namespace, s.set.Namespace
	t.Spec.Restore = &hwv1alpha1.TopicRestore{Topic: source, At: &metav1.Time{Time: fw.Must(time.Parse(time.RFC3339, at))}}
	Expect(s.Client.Create(ctx, t)).To(Succeed())
	return t
}

// loseVolume deletes a broker's PVC and pod, and returns the directory id that the status asks consent for.
func (s site) loseVolume(ctx context.Context, id int32) (directory string) {
	GinkgoHelper()
	named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: s.set.Namespace, Name: name} }
	Expect(s.Client.Delete(ctx, &corev1.PersistentVolumeClaim{ObjectMeta: named(specs.ClaimName(s.set, id))})).To(Succeed())
	Expect(s.Client.Delete(ctx, &corev1.Pod{ObjectMeta: named(fw.PodName(id))})).To(Succeed())
	request := regexp.MustCompile(`accept-data-loss=([\w-]+)`)
	Eventually(ctx, func() string {
		fw.Must(s.Local.Object(s.set)(ctx))
		for _, c := range s.set.Status.Conditions {
			if match := request.FindStringSubmatch(c.Message); match != nil && c.Reason == hwv1alpha1.ReasonVolumeLost {
				directory = match[1]
			}
		}
		return directory
	}).Within(fw.Seconds(120)).ShouldNot(BeEmpty())
	return directory
}

func filesWith(dir, text string) (paths []string) {
	for path := range fileSizes(dir) {
		if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(text)) { // A file can be deleted meanwhile.
			paths = append(paths, path)
		}
	}
	return paths
}

var _ = Describe("A cluster with restore points", Ordered, Label("backup", "slow"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{})
	g := &guide{Terminal: fw.NewTerminal(c)}
	var (
		s                  site
		topic              *hwv1alpha1.Topic
		bucket, firstPoint string
		bystander          *workload.Producer
	)
	limit := fw.Limit(5 * time.Minute)
	restored := fw.HaveTrue(hwv1alpha1.TopicRestored).WithReason(hwv1alpha1.ReasonRestoreComplete)
	notInBackup := fw.HaveFalse(hwv1alpha1.TopicRestored).WithReason(hwv1alpha1.ReasonNotInBackup)
	valid := fw.HaveTrue(hwv1alpha1.ReplicaSetRestorePointsValid)

	BeforeAll(func(ctx SpecContext) {
		s = siteIn(ctx, c, c.Namespace, 3, "logs")
		s.set.Spec.Storage.Size = resource.MustParse("1Gi")
		s.set.Spec.TieredStorage.DeletionDelay = new(hwv1alpha1.Duration("2s"))
		s.set.Spec.TieredStorage.Backup.Keep = new(hwv1alpha1.Duration("12m")) // The maintenance period is then 15 s.
		Expect(c.Local.CreateReplicaSet(ctx, s.set)).To(Succeed())
		topic = highwatertest.NewTopic(s.set, orders, orderPartitions, 3)
		Expect(c.Local.CreateTopic(ctx, topic)).To(Succeed())
		Expect(c.Local.CreateTopic(ctx, highwatertest.NewTopic(s.set, "clicks", 1, 3))).To(Succeed())
		bucket, g.dir = s.directoryOf(ctx, bucketClaim), GinkgoT().TempDir()
		bystander = c.Local.StartProducer("clicks", 20*time.Millisecond)
	})

	It("creates and lists a restore point", limit, func(ctx SpecContext) {
		s.writeOrders(ctx, 0, 20)
		Expect(g.run(ctx, commands("The backup in the bucket")...)).To(ContainSubstring("requested"))
		s.await(ctx, s.set, valid)
		firstPoint = s.set.Status.RestorePoints.Requested.UTC().Format(time.RFC3339)
	})

	// This comes first, because retention pauses for a restored topic.
	It("undoes a bad retention", limit, func(ctx SpecContext) {
		g.run(ctx, `kubectl patch hwt orders --type=merge -p '{"spec":{"retention":{"time":"1s"}}}'`)
		admin := s.admin(ctx)
		Eventually(ctx, func() (map[int32]kadm.ListedOffset, error) {
			starts, err := admin.ListStartOffsets(ctx, orders)
			return starts[orders], errors.Join(err, starts.Error())
		}).Within(fw.Seconds(90)).Should(HaveEach(HaveField("Offset", BeEquivalentTo(20))))
		g.createPoint(ctx) // The current backup has now lost the records too.

		steps := commands(badRetention)
		g.run(ctx, steps[0])
		g.choosePoint(g.run(ctx, "kubectl highwater backup list logs --topic orders"), 20*orderPartitions)
		g.save(badRetention, ordersRestored+".yaml")
		Expect(g.run(ctx, steps[1:]...)).To(ContainSubstring(order(0, 0)))
		s.expectOrders(ctx, ordersRestored, 0, 20)

		g.run(ctx, "kubectl delete hwt "+ordersRestored)
		s.deleteAsClient(ctx, ordersRestored)
	})

	It("undoes a deleted topic, with its groups' offsets", limit, func(ctx SpecContext) {
		s.writeOrders(ctx, 20, 40)
		admin := s.admin(ctx)
		var committed kadm.Offsets
		committed.AddOffset(orders, 1, 27, -1)
		Eventually(ctx, admin.CommitAllOffsets).WithArguments("shipping", committed).Should(Succeed())
		g.createPoint(ctx)
		g.run(ctx, `kubectl patch hwt orders --type=merge -p '{"spec":{"deletionPolicy":"Delete"}}'`)
		s.deleteAsClient(ctx, orders)
		s.await(ctx, topic, fw.HaveFalse(hwv1alpha1.TopicAccepted).WithReason(hwv1alpha1.ReasonTopicDeletedElsewhere))
		g.createPoint(ctx)
		Expect(admin.FetchOffsets(ctx, "shipping")).To(BeEmpty())

		g.save(deletedTopic, orders+".yaml")
		Expect(g.run(ctx, commands(deletedTopic)...)).To(ContainSubstring(order(2, 39)))
		Expect(admin.FetchOffsets(ctx, "shipping")).To(HaveKeyWithValue(orders, HaveKeyWithValue(int32(1), HaveField("Offset.At", BeEquivalentTo(27)))))
		s.writeOrders(ctx, 40, 50)
		s.expectOrders(ctx, orders, 20, 50)
	})

	It("recovers the records of a lost volume", limit, func(ctx SpecContext) {
		g.run(ctx, `kubectl patch hwt orders --type=merge -p '{"spec":{"restore":null,"replicationFactor":1,"minInSyncReplicas":1}}'`)
		admin := s.admin(ctx)
		var layout kadm.PartitionDetails
		Eventually(ctx, func() (kadm.PartitionDetails, error) {
			topics, err := admin.ListTopics(ctx, orders)
			layout = topics[orders].Partitions
			return layout, err
		}).Within(fw.Seconds(90)).Should(HaveEach(HaveField("Replicas", HaveLen(1))))
		g.at = g.createPoint(ctx)
		directory := s.loseVolume(ctx, layout[0].Leader)
		s.await(ctx, topic, fw.HaveFalse(hwv1alpha1.TopicReady))

		steps := commands(lostVolume)
		listing := g.run(ctx, strings.ReplaceAll(steps[0], "DIRECTORY_ID", directory), steps[1])
		Expect(workload.ReadPartition(ctx, orders, 0, kgo.SeedBrokers(s.seeds(ctx)...))).To(BeEmpty())
		g.choosePoint(listing, 30*orderPartitions)
		g.save(badRetention, ordersRestored+".yaml")
		g.run(ctx, commands(badRetention)[1:]...)
		s.expectOrders(ctx, ordersRestored, 20, 50)
	})

	It("never overwrites a topic", limit, func(ctx SpecContext) {
		id := s.createWithRecord(ctx, "invoices", "current")
		t := s.restoreTopic(ctx, c.Namespace, "invoices", "clicks", firstPoint)
		s.await(ctx, t, fw.HaveFalse(hwv1alpha1.TopicAccepted).WithReason(hwv1alpha1.ReasonTopicExists))
		Expect(s.admin(ctx).ListTopics(ctx, "invoices")).To(HaveKeyWithValue("invoices", HaveField("ID", id)))
		s.expectOnlyRecord(ctx, "invoices", "current")
	})

	It("lets a tenant restore only what was its own at the time", limit, func(ctx SpecContext) {
		// grant returns a point at which the namespace has the prefix.
		grant := func(namespace string) string {
			Expect(c.Client.Create(ctx, fw.RestrictedNamespace(namespace))).To(Succeed())
			s.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) {
				spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: namespace, Prefix: "shop.", Topics: &hwv1alpha1.TenantTopics{MaxPartitions: 8}}}
			})
			return g.createPoint(ctx)
		}
		s.createWithRecord(ctx, "shop.carts", "cart")
		formerOwners, own := grant("former"), grant("shop")
		s.await(ctx, s.restoreTopic(ctx, "shop", "shop.foreign", "clicks", own), fw.HaveFalse(hwv1alpha1.TopicAccepted).WithReason(hwv1alpha1.ReasonOutsideGrant))
		s.await(ctx, s.restoreTopic(ctx, "shop", "shop.earlier", "shop.carts", formerOwners), notInBackup)
		s.await(ctx, s.restoreTopic(ctx, "shop", "shop.own", "shop.carts", own), restored)
		s.expectOnlyRecord(ctx, "shop.own", "cart")
		Expect(s.admin(ctx).ListTopics(ctx)).NotTo(Or(HaveKey("shop.foreign"), HaveKey("shop.earlier")))
	})

	It("erases a topic from all points and from the bucket", limit, func(ctx SpecContext) {
		const secret = "a customer's address"
		s.createWithRecord(ctx, "customers", secret)
		at := g.createPoint(ctx)
		fw.Must(s.admin(ctx).DeleteTopic(ctx, "customers"))
		g.createPoint(ctx)
		Expect(filesWith(bucket, secret)).NotTo(BeEmpty())
		g.run(ctx, "kubectl highwater backup erase logs customers --yes --timeout=1m")
		s.await(ctx, s.restoreTopic(ctx, c.Namespace, "customers", "", at), notInBackup)
		Eventually(ctx, func() []string { return filesWith(bucket, secret) }).Within(fw.Seconds(90)).ProbeEvery(time.Second).Should(BeEmpty())
	})

	It("lists and verifies points from the bucket alone, and reports a missing object", limit, func(ctx SpecContext) {
		withoutCluster := func(args string) string {
			return g.Script(ctx, fmt.Sprintf("KUBECONFIG=%s/none kubectl highwater backup %s --provider Directory --bucket %s --prefix logs", g.dir, args, bucket))
		}
		Expect(withoutCluster("list --topic orders")).To(fw.ExitWith(0, firstPoint))
		Expect(withoutCluster("verify --at " + firstPoint)).To(fw.ExitWith(0, "Intact"))
		s.await(ctx, s.set, valid)

		By("removing the objects with an expired record, which only points have")
		lost := filesWith(bucket, order(0, 0))
		for i, path := range lost {
			Expect(os.Rename(path, filepath.Join(g.dir, fmt.Sprint(i)))).To(Succeed())
		}
		Expect(withoutCluster("verify --at " + firstPoint)).To(fw.ExitWith(4, "Damaged", "orders-0"))
		s.await(ctx, s.set, fw.HaveFalse(hwv1alpha1.ReplicaSetRestorePointsValid).WithReason(hwv1alpha1.ReasonRestorePointDamaged), fw.HaveTrue(hwv1alpha1.ReplicaSetReady))
		Expect(meta.FindStatusCondition(s.set.Status.Conditions, hwv1alpha1.ReplicaSetRestorePointsValid).Message).To(ContainSubstring(orders))

		for i, path := range lost {
			Expect(os.Rename(filepath.Join(g.dir, fmt.Sprint(i)), path)).To(Succeed())
		}
		Expect(g.Script(ctx, "kubectl highwater backup verify logs --at "+firstPoint)).To(fw.ExitWith(0, "Intact"))
		s.await(ctx, s.set, valid)
	})

	It("has neither failed nor lost a write to another topic", limit, func(ctx SpecContext) {
		Expect(bystander.Stop(ctx)).To(Succeed())
		c.Local.VerifyProducer(ctx, bystander)
	})
})
