package controllers_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func newBucket() *hwv1alpha1.TieredStorageSpec {
	return &hwv1alpha1.TieredStorageSpec{Bucket: hwv1alpha1.Bucket{Provider: hwv1alpha1.ProviderS3, Bucket: "acme", Prefix: "logs"}}
}

func withBucketAndUsers(rs *hwv1alpha1.ReplicaSet) {
	rs.Spec.TieredStorage, rs.Spec.Authorization = newBucket(), &hwv1alpha1.AuthorizationSpec{}
	rs.Spec.Listeners = &[]hwv1alpha1.Listener{{Name: "scram", Port: 9096, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512}}}
}

// reportTiering gives every node the report, whose partitions count only on their leader.
func (f *fixture) reportTiering(ctx context.Context, report nodeapi.TieringReport) {
	GinkgoHelper()
	f.settle(ctx)
	for _, pod := range f.pods(ctx) {
		Expect(f.cluster.ReportTiering(ident.NodeID(idOf(pod)), report)).To(BeTrue(), pod.Name)
	}
}

func (f *fixture) topicConfig(topic, key string) string {
	value, _ := f.cluster.Config(topic, key)
	return value
}

var _ = Describe("Tiered storage", func() {
	const available, uploads = hwv1alpha1.ReplicaSetBucketAvailable, hwv1alpha1.PartitionUploadsCurrent

	It("rolls a bucket out to all nodes, also without its Secret, and pins it once it works", core, func(ctx SpecContext) {
		f := newFixture(ctx)
		f.start(ctx, nil)
		Expect(f.cluster.ReportTiering(0, nodeapi.TieringReport{})).To(BeFalse(), "a node without a bucket is not polled")

		By("restarting no node for a PVC that does not exist")
		replaced := f.replacedSince(ctx)
		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) {
			spec.TieredStorage = newBucket()
			spec.TieredStorage.Provider = hwv1alpha1.ProviderDirectory
		})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollBlocked, "PVC acme does not exist")
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())

		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) {
			spec.TieredStorage = newBucket()
			spec.TieredStorage.CredentialsSecretRef = &hwv1alpha1.SecretReference{Name: "keys"}
		})
		Expect(f.finishRoll(ctx)).To(HaveLen(6))
		f.eventuallySet(ctx, available, metav1.ConditionFalse, hwv1alpha1.ReasonCredentialsUnavailable)
		Expect(api.Create(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "keys"}})).To(Succeed())
		f.reportTiering(ctx, nodeapi.TieringReport{Checked: true, Bucket: &nodeapi.TieringProblem{Reason: nodeapi.ForeignBucket}})
		f.eventuallySet(ctx, available, metav1.ConditionFalse, hwv1alpha1.ReasonForeignBucket)
		f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)

		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.TieredStorage.Prefix = "unused" })
		Expect(f.finishRoll(ctx)).To(HaveLen(6))
		f.reportTiering(ctx, nodeapi.TieringReport{Checked: true})
		f.eventuallySet(ctx, available, metav1.ConditionTrue, hwv1alpha1.ReasonBucketVerified)
		f.eventuallySet(ctx, hwv1alpha1.ConditionReconciling, metav1.ConditionFalse, hwv1alpha1.ReasonNotReconciling)
		f.restartOperatorSilently(ctx)
		rs := f.getSet(ctx)
		rs.Spec.TieredStorage = nil
		Expect(api.Update(ctx, rs)).To(MatchError(ContainSubstring("cannot be removed")))
	})

	It("keeps a location that the brokers verified unobserved, and requires it of a recreated ReplicaSet", func(ctx SpecContext) {
		f := newFixture(ctx)
		former := f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.TieredStorage = newBucket() })
		replaced := f.replacedSince(ctx)
		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.TieredStorage.Prefix = "other" })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollBlocked, "verified S3:acme/logs")
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
		f.removePod(ctx, "logs-0")
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(former)))
		given, _ := specs.TieringOf(new(f.pods(ctx)["logs-0"]))
		Expect(given.Bucket.Location()).To(Equal("S3:acme/logs"))
		f.reportTiering(ctx, nodeapi.TieringReport{Checked: true})
		f.eventuallySet(ctx, available, metav1.ConditionTrue, hwv1alpha1.ReasonBucketVerified)

		By("applying a restore under the same name")
		f.deleteSet(ctx)
		f.collectGarbage(ctx)
		Expect(api.Create(ctx, f.set(func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.TieredStorage = newBucket()
			rs.Spec.TieredStorage.Prefix = "logs-2"
			rs.Spec.TieredStorage.Restore = &hwv1alpha1.RestoreSpec{From: hwv1alpha1.RestoreSource{Prefix: "logs"}}
		}))).To(Succeed())
		Expect(f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonVolumeIdentityMismatch).Message).To(ContainSubstring("S3:acme/logs:"))
		f.settle(ctx)
		Expect(f.pods(ctx)).To(BeEmpty())
		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.TieredStorage = newBucket() })
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(former)))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing)
		f.settle(ctx)
		Expect(f.getSet(ctx).Status).To(And(HaveField("ClusterID", former.Status.ClusterID), HaveField("Bucket", Not(BeNil()))))
	})

	It("is not ready on a lost cluster's prefix, and passes a request for a restore point to the metadata", func(ctx SpecContext) {
		f := newFixture(ctx)
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.TieredStorage = newBucket()
			rs.Spec.TieredStorage.Backup = &hwv1alpha1.BackupSpec{Keep: new(hwv1alpha1.Duration("7d"))}
		})
		f.reportTiering(ctx, nodeapi.TieringReport{Checked: true, Bucket: &nodeapi.TieringProblem{Reason: nodeapi.ForeignBucket}})
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonForeignBucket)
		f.reportTiering(ctx, nodeapi.TieringReport{Checked: true})
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing)

		replaced, at := f.replacedSince(ctx), new(metav1.Unix(9, 0))
		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.TieredStorage.Backup.RequestedAt = at })
		Eventually(ctx, func() int64 { return marks.BackupRequestOf(f.cluster.Image()).AtMs }).Should(Equal(at.UnixMilli()))
		point := &nodeapi.RestorePoint{AtMs: time.Now().UnixMilli(), RequestedAtMs: at.UnixMilli()}
		f.reportTiering(ctx, nodeapi.TieringReport{
			Checked: true, RestorePoints: &nodeapi.RestorePointReport{Sequence: 1, Count: 1, Oldest: point, Newest: point, Requested: point},
		})
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetRestorePointsValid, metav1.ConditionTrue, hwv1alpha1.ReasonRestorePointsIntact)
		Expect(f.getSet(ctx).Status.RestorePoints.RequestedAt.Equal(at)).To(BeTrue())
		f.restartOperatorSilently(ctx)
		Expect(replaced()).To(BeEmpty())
	})

	It("shows a topic's uploads, and deletes its remote data only on request", func(ctx SpecContext) {
		f := newTopicFixture(ctx)
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.TieredStorage = newBucket()
			rs.Spec.TieredStorage.Backup = &hwv1alpha1.BackupSpec{}
			rs.Spec.Config = &map[string]hwv1alpha1.ConfigValue{"log.retention.ms": "-1"}
		})
		t := createTopic(ctx, f.newTopic("events", 1, func(spec *hwv1alpha1.TopicSpec) {
			// The local time exceeds Kafka's default retention, but not the cluster's.
			spec.Tiering = &hwv1alpha1.Tiering{LocalRetention: &hwv1alpha1.LocalRetention{Time: ptr(hwv1alpha1.Duration("30d")), Size: ptr(resource.MustParse("1Mi"))}}
		}))
		first := childrenOf(ctx, t)[0]
		Expect(first.Status.Config).To(Equal(map[string]string{
			topicconfig.RemoteStorageEnable: "true", topicconfig.RemoteLogCopyDisable: "false", topicconfig.RemoteLogDeleteOnDisable: "false",
			topicconfig.LocalRetentionMs: "2592000000", topicconfig.LocalRetentionBytes: "1048576",
		}))

		at := time.Now().Truncate(time.Second)
		report := func(behind *nodeapi.TieringProblem) {
			p, _ := f.cluster.Partition("events", 0)
			f.reportTiering(ctx, nodeapi.TieringReport{Checked: true, MetadataBackupAtMs: at.UnixMilli(), Partitions: []nodeapi.TieredPartition{
				{TopicID: f.cluster.TopicID("events"), LeaderEpoch: p.LeaderEpoch, Tiered: true, CompleteAtMs: at.UnixMilli(), Behind: behind},
			}})
		}
		uploadsWithoutLeader := func() *metav1.Condition {
			f.cluster.ISR("events", 0, ident.NoNode, 0, 1, 2)
			defer f.cluster.ISR("events", 0, 0, 0, 1, 2)
			eventuallyTopic(ctx, t, hwv1alpha1.TopicReady, metav1.ConditionFalse, hwv1alpha1.ReasonNoLeader)
			return meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicUploadsCurrent)
		}
		report(nil)
		eventuallyTopic(ctx, t, hwv1alpha1.TopicUploadsCurrent, metav1.ConditionTrue, hwv1alpha1.ReasonUpToDate)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetBackupCurrent, metav1.ConditionTrue, hwv1alpha1.ReasonUpToDate)
		Expect(f.getSet(ctx).Status.Backup.RecoveryPoint.Time).To(BeTemporally("==", at))
		Expect(uploadsWithoutLeader()).To(BeNil())
		report(&nodeapi.TieringProblem{Reason: nodeapi.Backlog, Message: "1 MiB"})
		eventuallyTopic(ctx, t, hwv1alpha1.TopicUploadsCurrent, metav1.ConditionFalse, hwv1alpha1.ReasonBacklog)
		f.silent(ctx, func() { report(&nodeapi.TieringProblem{Reason: nodeapi.Backlog, Message: "2 MiB"}) })
		f.restartOperatorSilently(ctx)
		f.eventuallyPartition(ctx, first.Name, uploads, metav1.ConditionFalse, hwv1alpha1.ReasonBacklog)
		Expect(f.events(ctx, kindPartition, first.Name, hwv1alpha1.EventUploadsBehind)).To(ConsistOf("Backlog: broker 0: 1 MiB"))
		report(&nodeapi.TieringProblem{Reason: nodeapi.BackupInvalid, Message: "an object is missing"})
		eventuallyTopic(ctx, t, hwv1alpha1.TopicUploadsCurrent, metav1.ConditionFalse, hwv1alpha1.ReasonBackupInvalid)
		f.eventuallyPartition(ctx, first.Name, uploads, metav1.ConditionFalse, hwv1alpha1.ReasonBackupInvalid)
		Expect(uploadsWithoutLeader()).To(HaveField("Reason", hwv1alpha1.ReasonBackupInvalid))

		change(ctx, t, func(t *hwv1alpha1.Topic) {
			t.Spec.Retention = &hwv1alpha1.Retention{Time: ptr(hwv1alpha1.Duration("1d"))}
		})
		Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonInvalidSpec)).To(ContainSubstring("must not exceed"))
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.Tiering, t.Spec.Retention = nil, nil })
		Expect(eventuallyTopic(ctx, t, hwv1alpha1.TopicAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld)).
			To(ContainSubstring("DeleteRemoteData"))
		Expect(f.topicConfig("events", topicconfig.RemoteStorageEnable)).To(Equal("true"))
		change(ctx, t, func(t *hwv1alpha1.Topic) {
			t.Spec.Tiering = &hwv1alpha1.Tiering{Mode: hwv1alpha1.TieringDeleteRemoteData}
		})
		eventuallyApplied(ctx, t)
		Expect(f.topicConfig("events", topicconfig.RemoteLogDeleteOnDisable)).To(Equal("true"))
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.Tiering = nil })
		eventuallyApplied(ctx, t)
		Expect(childrenOf(ctx, t)[0].Status.Config).To(BeEmpty())
	})

	It("changes nothing before a restore's import, and then adopts what has arrived", core, func(ctx SpecContext) {
		const restored = hwv1alpha1.ReplicaSetRestored
		f := newTopicFixture(ctx)
		DeferCleanup(func(ctx SpecContext) {
			Expect(api.DeleteAllOf(ctx, &hwv1alpha1.User{}, client.InNamespace(f.namespace))).To(Succeed())
		})
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			withBucketAndUsers(rs)
			rs.Spec.TieredStorage.Restore = &hwv1alpha1.RestoreSpec{From: hwv1alpha1.RestoreSource{Prefix: "old"}}
			rs.Spec.Config = &map[string]hwv1alpha1.ConfigValue{"log.retention.ms": "1000000"}
		})
		t, u := f.newTopic("orders", 1, deletes), f.createUser(ctx, "billing")
		Expect(api.Create(ctx, t)).To(Succeed())
		Expect(api.Create(ctx, f.partition("audit", nil))).To(Succeed())
		Expect(eventuallyTopic(ctx, t, hwv1alpha1.TopicAccepted, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable)).To(ContainSubstring("restore"))
		f.eventuallyPartition(ctx, "audit", hwv1alpha1.PartitionAccepted, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable)
		eventuallyUser(ctx, u, hwv1alpha1.UserAccepted, hwv1alpha1.ReasonPending)

		By("importing")
		source := marks.RestoreSource{AtMs: 5000}
		f.cluster.Commit(marks.RestoreProgress{Source: source}.Record())
		f.cluster.MakeTopic(cluster.NewTopic{Name: "orders", Assignments: [][]int32{{0, 1, 2}}, Configs: map[string]string{topicconfig.RetentionMs: "-1"}})
		id := f.cluster.TopicID("orders")
		lead := func(leader ident.NodeID, state int8) metadata.Record {
			return &metadata.PartitionChangeRecord{TopicID: id, ISR: []ident.NodeID{leader}, Leader: leader, LeaderRecoveryState: state}
		}
		grant := access.LoginGrant{Credential: "hwuser_Password_legacy_of-the-source"}.ACL()
		grant.Principal, grant.ID = "User:legacy", ident.UUID{9}
		tenantGrant := access.LoginGrant{Credential: "hwuser_Password_app_of-the-source_shop"}.ACL()
		tenantGrant.Principal, tenantGrant.ID = "User:shop.app", ident.UUID{10}
		f.cluster.Commit(marks.Restore{Partitions: 1}.Record(id), lead(0, metadata.Recovering), &grant, &tenantGrant)
		f.reportTiering(ctx, nodeapi.TieringReport{Checked: true})
		f.settleTopics(ctx)
		Expect(f.cluster.Calls()).To(BeEmpty())

		f.cluster.Commit(marks.RestoreProgress{Source: source, Done: true}.Record())
		f.eventuallySet(ctx, restored, metav1.ConditionFalse, hwv1alpha1.ReasonRecovering)
		Expect(eventuallyTopic(ctx, t, hwv1alpha1.TopicAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld)).To(
			ContainSubstring("spec.retention.time was unlimited"))
		Expect(t.Status.Origin).To(Equal(hwv1alpha1.OriginAdopted))
		f.eventuallyPartition(ctx, "audit", hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		eventuallyGranted(ctx, u)

		By("losing the leader of a partition that has no records yet")
		first := childrenOf(ctx, t)[0].Name
		f.cluster.Commit(lead(1, metadata.Recovering))
		Eventually(func() string {
			return f.eventuallyPartition(ctx, first, hwv1alpha1.PartitionReady, metav1.ConditionUnknown, hwv1alpha1.ReasonPending).Message
		}).Should(ContainSubstring("broker 1 is restoring"))
		f.cluster.Commit(&metadata.PartitionChangeRecord{TopicID: id, Leader: metadata.NoLeaderChange, LeaderRecoveryState: metadata.Recovered}, marks.RestoreRemoval(id))
		eventuallyTopic(ctx, t, hwv1alpha1.TopicReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		f.eventuallySet(ctx, restored, metav1.ConditionFalse, hwv1alpha1.ReasonCopying)
		Expect(f.claim(ctx, 0).Annotations).To(ContainElement("S3:acme/old"))
		f.cluster.Commit(&metadata.PartitionChangeRecord{TopicID: id, Leader: metadata.NoLeaderChange, ISR: []ident.NodeID{0, 1, 2}})
		f.eventuallySet(ctx, restored, metav1.ConditionTrue, hwv1alpha1.ReasonRestoreComplete)
		Expect(f.events(ctx, kindPartition, first, hwv1alpha1.EventUncleanLeaderElected)).To(BeEmpty())
		Expect(f.topicConfig("orders", topicconfig.RetentionMs)).To(Equal("-1"))
		Eventually(f.aclsOf).WithArguments("User:legacy").Should(BeEmpty(), "it has no User")
		f.reconcilePrincipal("User:shop.app")
		Eventually(f.aclsOf).WithArguments("User:shop.app").Should(BeEmpty(), "its namespace is not in spec.tenants")
		Expect(f.claim(ctx, 0).Annotations).NotTo(ContainElement("S3:acme/old"))

		By("ending the holds of the adopted topic")
		change(ctx, t, func(t *hwv1alpha1.Topic) {
			t.Spec.Config = map[string]hwv1alpha1.ConfigValue{topicconfig.RetentionMs: "-1"}
			metav1.SetMetaDataAnnotation(&t.ObjectMeta, hwv1alpha1.ConfirmDeleteAnnotation, id.String())
		})
		eventuallyApplied(ctx, t)

		f.edit(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.TieredStorage.Restore = nil })
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
		Expect(f.getSet(ctx).Status.Rollout).To(BeNil())
	})

	It("keeps topics and credentials while the namespace is deleted", func(ctx SpecContext) {
		f := newTopicFixture(ctx)
		f.start(ctx, withBucketAndUsers)
		t := createTopic(ctx, f.newTopic("orders", 1, deletes))
		p := f.partition("audit", func(p *hwv1alpha1.Partition) { p.Spec.DeletionPolicy = ptr(hwv1alpha1.DeletionDelete) })
		Expect(api.Create(ctx, p)).To(Succeed())
		f.eventuallyPartition(ctx, "audit", hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		u := eventuallyGranted(ctx, f.createUser(ctx, "billing"))

		By("deleting objects while the namespace stays")
		deleteAndWait(ctx, createTopic(ctx, f.newTopic("scratch", 1, deletes)))
		deleteUser(ctx, eventuallyGranted(ctx, f.createUser(ctx, "intern")))
		Expect(f.hasKafkaTopic("scratch")).To(BeFalse())
		Expect(f.credentialOf("intern")).To(BeNil())

		// Nothing deletes a namespace's content here, so the brokers outlive the other objects.
		Expect(api.Delete(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.namespace}})).To(Succeed())
		deleteAndWait(ctx, t)
		deleteAndWait(ctx, p)
		deleteUser(ctx, u)
		f.reconcilePrincipal("User:billing")
		Expect([]bool{f.hasKafkaTopic("orders"), f.hasKafkaTopic("audit")}).To(HaveEach(true))
		Expect(f.credentialOf("billing")).NotTo(BeNil())
		Expect(f.aclsOf("User:billing")).To(ConsistOf("billing", "grant"))
	})
})
