package copies

import (
	"context"
	"os"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// roundBytes are written at a time. The next round waits for the uploads, because no volume can absorb a faster producer.
const roundBytes = volumeBytes / 8

const accounts = "accounts"

var (
	billing   = workload.Member{Group: "billing", Topic: events}
	available = fw.HaveTrue(hwv1alpha1.ReplicaSetBucketAvailable)
	settled   = fw.HaveFalse(hwv1alpha1.ReplicaSetProgressing).WithReason(hwv1alpha1.ReasonSettled)
)

// eventsTopic has the policy Delete, which the deletion of its namespace must not apply.
func (s site) eventsTopic() *hwv1alpha1.Topic {
	t := highwatertest.NewTopic(s.set, events, partitions, 3)
	t.Spec.Tiering = &hwv1alpha1.Tiering{LocalRetention: &hwv1alpha1.LocalRetention{Size: new(resource.MustParse("2Mi"))}}
	t.Spec.Config = map[string]hwv1alpha1.ConfigValue{"segment.bytes": "1048576"}
	t.Spec.DeletionPolicy = new(hwv1alpha1.DeletionDelete)
	return t
}

func (s site) reader() *hwv1alpha1.User {
	u := highwatertest.NewUser(s.set, "reader")
	u.Spec.ACLs = []hwv1alpha1.ACLRule{
		{Resource: hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: events}, Operations: []hwv1alpha1.ACLOperation{hwv1alpha1.OperationRead}},
	}
	return u
}

// awaitRecoveryPoint returns the first reported recovery point after a time.
func (s site) awaitRecoveryPoint(ctx context.Context, after time.Time, meanwhile func()) time.Time {
	GinkgoHelper()
	Eventually(ctx, func(ctx context.Context) (client.Object, error) {
		meanwhile()
		return s.Local.Object(s.set)(ctx)
	}).Within(fw.Seconds(180)).ProbeEvery(time.Second).Should(And(
		fw.HaveTrue(hwv1alpha1.ReplicaSetBackupCurrent), HaveField("Status.Backup.RecoveryPoint.Time", BeTemporally(">", after))))
	return s.set.Status.Backup.RecoveryPoint.Time
}

func (s site) eventReasons(ctx context.Context) (reasons []string) {
	var list eventsv1.EventList
	Expect(s.Client.List(ctx, &list, client.InNamespace(s.set.Namespace))).To(Succeed())
	for _, event := range list.Items {
		reasons = append(reasons, event.Reason)
	}
	return reasons
}

var _ = Describe("A cluster with a bucket", Ordered, Label("tiered", "slow"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{})
	var (
		east, west    site
		topic         *hwv1alpha1.Topic
		bucket        string
		written       ledger
		recoveryPoint time.Time
	)
	committed := offsets{10, 20, 30, 40}

	BeforeAll(func(ctx SpecContext) {
		east = newSite(ctx, c, "east", 3, "east")
		east.limitVolumes(ctx, 4)
		Expect(c.Local.CreateReplicaSet(ctx, east.set)).To(Succeed())
		east.await(ctx, east.set, available)
		bucket, topic = east.directoryOf(ctx, bucketClaim), east.eventsTopic()
		Expect(c.Local.CreateTopic(ctx, topic)).To(Succeed())
		Expect(c.Local.CreateUser(ctx, east.reader())).To(Succeed())
		fw.Must(east.admin(ctx).CreateTopic(ctx, 1, 3, map[string]*string{"cleanup.policy": new("compact")}, accounts))
	})

	It("stores 10 times the size of its volumes", func(ctx SpecContext) {
		producer := east.client(ctx)
		for range 10 * volumeBytes / roundBytes {
			written.write(ctx, producer, roundBytes)
			east.expectWithinVolume(ctx)
		}
		east.await(ctx, topic, fw.HaveTrue(hwv1alpha1.TopicUploadsCurrent), fw.HaveTrue(hwv1alpha1.TopicInSync))
		Expect(east.eventReasons(ctx)).NotTo(ContainElement(hwv1alpha1.EventLogDirOffline))

		By("reading the oldest records, and committing their offsets")
		consumer := east.client(ctx, billing.Options()...)
		Expect(consumer.CommitRecords(ctx, expectRecords(ctx, consumer, offsets{}, committed)...)).To(Succeed())
	})

	It("gives a new broker only the local tail", func(ctx SpecContext) {
		east.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Replicas = 4 })
		admin := east.admin(ctx)
		Eventually(ctx, func() ([]kadm.PartitionDetail, error) {
			topics, err := admin.ListTopics(ctx, events)
			return topics[events].Partitions.Sorted(), err
		}).Within(fw.Seconds(180)).Should(ContainElement(HaveField("ISR", ContainElement(int32(3)))))
		east.await(ctx, east.set, settled, fw.HaveTrue(hwv1alpha1.ReplicaSetPartitionsInSync))
		east.expectWithinVolume(ctx)
	})

	It("reports an outage of the store, and keeps serving the tail", func(ctx SpecContext) {
		Expect(os.Rename(bucket, bucket+".away")).To(Succeed())
		before, producer := written.endsAt(time.Now()), east.client(ctx)
		written.write(ctx, producer, roundBytes)
		east.await(ctx, east.set, fw.HaveFalse(hwv1alpha1.ReplicaSetBucketAvailable).WithReason(hwv1alpha1.ReasonStoreUnreachable), fw.HaveTrue(hwv1alpha1.ReplicaSetReady))
		east.await(ctx, topic, fw.HaveFalse(hwv1alpha1.TopicUploadsCurrent).WithReason(hwv1alpha1.ReasonStoreUnreachable), fw.HaveTrue(hwv1alpha1.TopicReady))
		east.await(ctx, east.set, fw.HaveFalse(hwv1alpha1.ReplicaSetBackupCurrent).WithReason(hwv1alpha1.ReasonStoreUnreachable))
		tail := map[int32]kgo.Offset{}
		for partition := range int32(partitions) {
			tail[partition] = kgo.NewOffset().At(before[partition])
		}
		expectRecords(ctx, east.client(ctx, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{events: tail})), before, written.endsAt(time.Now()))

		Expect(os.Rename(bucket+".away", bucket)).To(Succeed())
		east.await(ctx, east.set, available, fw.HaveTrue(hwv1alpha1.ReplicaSetBackupCurrent))
		east.await(ctx, topic, fw.HaveTrue(hwv1alpha1.TopicUploadsCurrent))
		Expect(east.eventReasons(ctx)).To(ContainElements(hwv1alpha1.EventBucketUnavailable, hwv1alpha1.EventBackupBehind))
	})

	It("keeps another cluster out of its prefix, until that one is corrected", func(ctx SpecContext) {
		intruder := newSite(ctx, c, "intruder", 1, "east")
		Expect(c.Client.Create(ctx, intruder.set)).To(Succeed())
		intruder.await(ctx, intruder.set, fw.HaveFalse(hwv1alpha1.ReplicaSetBucketAvailable).WithReason(hwv1alpha1.ReasonForeignBucket), fw.HaveTrue(hwv1alpha1.ConditionStalled))
		intruder.await(ctx, intruder.set, fw.HaveFalse(hwv1alpha1.ReplicaSetReady).WithReason(hwv1alpha1.ReasonForeignBucket))
		intruder.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.TieredStorage.Prefix = "intruder" })
		intruder.await(ctx, intruder.set, available, fw.HaveTrue(hwv1alpha1.ReplicaSetReady))
		intruder.delete(ctx)
		east.await(ctx, east.set, available)
	})

	It("leaves its backup behind when its namespace is deleted", func(ctx SpecContext) {
		producer := east.client(ctx)
		Expect(producer.ProduceSync(ctx, &kgo.Record{Topic: accounts, Key: []byte("alice"), Value: []byte("7")}).FirstErr()).To(Succeed())
		// The writes continue, so that the recovery point falls between records.
		recoveryPoint = east.awaitRecoveryPoint(ctx, time.Now().Add(3*time.Second), func() { written.write(ctx, producer, partitions*recordBytes) })
		east.delete(ctx)
		fw.Logf("the recovery point covers the offsets below %v of %v", written.endsAt(recoveryPoint), written.endsAt(time.Now()))
	})

	It("is restored in another namespace, with every record up to the recovery point", func(ctx SpecContext) {
		source := fileSizes(filepath.Join(bucket, "east"))
		west = newSite(ctx, c, "west", 3, "west")
		west.set.Spec.TieredStorage.Restore = &hwv1alpha1.RestoreSpec{From: hwv1alpha1.RestoreSource{Prefix: "east"}}
		adopter := west.eventsTopic()
		Expect(c.Client.Create(ctx, adopter)).To(Succeed())
		Expect(c.Local.CreateReplicaSet(ctx, west.set)).To(Succeed())
		west.await(ctx, adopter, fw.HaveTrue(hwv1alpha1.TopicReady))
		Expect(adopter.Status).To(And(HaveField("TopicID", topic.Status.TopicID), HaveField("Origin", hwv1alpha1.OriginAdopted)))

		expectRecords(ctx, west.client(ctx, billing.Options()...), committed, written.endsAt(recoveryPoint))
		west.await(ctx, west.set, fw.HaveTrue(hwv1alpha1.ReplicaSetRestored))
		Expect(west.set.Status.ClusterID).NotTo(Equal(east.set.Status.ClusterID))
		Expect(west.set.Status.Restore.BackupTime.Time).To(BeTemporally(">=", recoveryPoint))
		Expect(workload.ReadPartition(ctx, accounts, 0, kgo.SeedBrokers(west.seeds(ctx)...))).To(ConsistOf(HaveField("Value", []byte("7"))))
		Expect(fileSizes(filepath.Join(bucket, "east"))).To(Equal(source), "the source is only read")
		Expect(west.eventReasons(ctx)).NotTo(ContainElement(hwv1alpha1.EventUncleanLeaderElected))
	})

	It("revokes the access of the source's Users, until they are applied", func(ctx SpecContext) {
		admin := west.admin(ctx)
		filter := kadm.NewACLs().Topics(events).ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:reader").AllowHosts().Operations(kadm.OpRead)
		Eventually(ctx, admin.DescribeACLs).WithArguments(filter).Should(ConsistOf(HaveField("Described", BeEmpty())))
		Expect(fw.Must(admin.DescribeUserSCRAMs(ctx, "reader"))["reader"].CredInfos).To(BeEmpty())
		Expect(c.Local.CreateUser(ctx, west.reader())).To(Succeed())
	})

	It("no longer needs the source, and has a backup of its own", func(ctx SpecContext) {
		west.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.TieredStorage.Restore = nil })
		Expect(os.RemoveAll(filepath.Join(bucket, "east"))).To(Succeed())
		expectRecords(ctx, west.client(ctx, kgo.ConsumeTopics(events), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())), offsets{}, written.endsAt(recoveryPoint))
		west.awaitRecoveryPoint(ctx, west.set.Status.Restore.CompletedAt.Time, func() { west.expectWithinVolume(ctx) })
		west.await(ctx, west.set, settled)
		Expect(west.eventReasons(ctx)).NotTo(ContainElement(hwv1alpha1.EventNodeStopping), "the end of a restore restarts no node")
	})
})
