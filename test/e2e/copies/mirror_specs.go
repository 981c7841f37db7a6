package copies

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	"github.com/highwater-io/highwater/test/e2e/cluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

const mirroredTopic, payments = "orders", "payments"

var (
	mirroredGroup = workload.Member{Group: "billing", Topic: mirroredTopic}
	caughtUp      = fw.HaveTrue(hwv1alpha1.MirrorCaughtUp).WithReason(hwv1alpha1.ReasonCaughtUp)
)

func stopped(reason string) highwatertest.Condition {
	return fw.HaveFalse(hwv1alpha1.MirrorCaughtUp).WithReason(reason)
}

var _ = Describe("A Mirror", Ordered, Label("mirror"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{})
	var east, west region
	var standby, failback *hwv1alpha1.Mirror

	await := func(ctx context.Context, object client.Object, conditions ...highwatertest.Condition) {
		GinkgoHelper()
		Expect(c.Local.WaitFor(ctx, object, conditions...)).To(Succeed())
	}
	plugin := func(ctx context.Context, input, args string) (string, error) {
		output, err := cluster.Run(ctx, input, fw.CLI(), append(strings.Fields(args), "--kubeconfig", c.Kubeconfig(), "--namespace", c.Namespace)...)
		fw.Logf("$ kubectl highwater %s\n%s", args, output)
		return output, err
	}
	// plan returns what the plugin predicts for a change to a Mirror.
	plan := func(ctx context.Context, m *hwv1alpha1.Mirror, change func(*hwv1alpha1.MirrorSpec)) string {
		planned := &hwv1alpha1.Mirror{ObjectMeta: metav1.ObjectMeta{Namespace: m.Namespace, Name: m.Name}, Spec: *m.Spec.DeepCopy()}
		planned.SetGroupVersionKind(hwv1alpha1.GroupVersion.WithKind(hwv1alpha1.KindMirror))
		change(&planned.Spec)
		output, _ := plugin(ctx, string(fw.Must(yaml.Marshal(planned))), "plan -f -") // A loss has its own exit code.
		return output
	}
	partitionsOf := func(ctx context.Context, m *hwv1alpha1.Mirror) (all []*hwv1alpha1.Partition) {
		var list hwv1alpha1.PartitionList
		Expect(c.Client.List(ctx, &list, client.InNamespace(c.Namespace), client.MatchingLabels{hwv1alpha1.MirrorLabel: m.Name})).To(Succeed())
		for i := range list.Items {
			all = append(all, &list.Items[i])
		}
		return all
	}

	BeforeAll(func(ctx SpecContext) {
		east, west = createRegion(ctx, c, "east", 3), createRegion(ctx, c, "west", 3)
		fw.Must(east.admin(ctx).CreateTopic(ctx, 1, 3, map[string]*string{"retention.ms": new("86400000")}, mirroredTopic))
		fw.Must(produce(ctx, east.client(ctx), mirroredTopic, "first", 100))
		fw.Must(mirroredGroup.Consume(ctx, east.seeds(ctx), 0, 40))
	})

	It("uses a password only once its Secret is labelled", func(ctx SpecContext) {
		standby = west.mirrorOf(ctx, east)
		Expect(c.Client.Create(ctx, standby)).To(Succeed())
		await(ctx, standby, fw.HaveFalse(hwv1alpha1.MirrorAccepted).WithReason(hwv1alpha1.ReasonCredentialsUnavailable))
		east.labelSecret(ctx)
		await(ctx, standby, fw.HaveTrue(hwv1alpha1.MirrorAccepted), caughtUp)
	})

	It("copies records and group offsets, and rejects producers", func(ctx SpecContext) {
		west.awaitCopy(ctx, east, mirroredTopic)
		west.awaitOffset(ctx, mirroredGroup, 40)
		Expect(produce(ctx, west.client(ctx), mirroredTopic, "rejected", 1)).Error().To(MatchError(kerr.PolicyViolation))
		Eventually(ctx, partitionsOf).WithArguments(standby).Should(ConsistOf(And(caughtUp, fw.HaveTrue(hwv1alpha1.PartitionReady))))
		Expect(plugin(ctx, "", "mirror")).To(MatchRegexp(`orders +Copying +1 +0 `))
		Expect(plugin(ctx, "", "mirror verify")).To(MatchRegexp(`orders-0 +100 +0 +0 +identical`))
	})

	It("leaves the primary writable if the failback is applied too early", func(ctx SpecContext) {
		west.labelSecret(ctx)
		early := east.mirrorOf(ctx, west)
		early.Spec.ExistingTopics = hwv1alpha1.ExistingTopicsTakeOver
		early.Spec.Groups = &hwv1alpha1.NameSelector{Include: []hwv1alpha1.NamePattern{"bill*"}}
		Expect(c.Client.Create(ctx, early)).To(Succeed())
		await(ctx, early, stopped(hwv1alpha1.ReasonMirrorCycle))
		Expect(early.Status.Topics).To(BeZero())

		By("listing what its pattern leaves out")
		output, err := plugin(ctx, "", "mirror omitted "+early.Name)
		Expect(err).To(HaveOccurred())
		Expect(output).To(And(MatchRegexp(`group +billing`), ContainSubstring("'bill*' in spec.groups.include")))
		Expect(c.Client.Delete(ctx, early)).To(Succeed())
	})

	It("follows new topics, partitions, configs and the log start, although the operator is killed", func(ctx SpecContext) {
		source, copied := east.admin(ctx), west.admin(ctx)
		fw.Must(source.CreateTopic(ctx, 1, 3, nil, payments))
		Expect(fw.Must(source.CreatePartitions(ctx, 1, mirroredTopic)).Error()).To(Succeed())
		fw.Must(source.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("172800000")}}, mirroredTopic))
		Expect(fw.Must(source.DeleteRecords(ctx, kadm.OffsetsList{{Topic: mirroredTopic, At: 10}}.Offsets())).Error()).To(Succeed())
		Eventually(ctx, c.KillOperator).Should(Succeed())

		Eventually(ctx, partitionsOf).WithArguments(standby).Within(fw.Seconds(120)).Should(And(HaveLen(3), HaveEach(caughtUp)))
		Eventually(ctx, func() ([]kadm.Config, error) {
			described, err := fw.Must(copied.DescribeTopicConfigs(ctx, mirroredTopic)).On(mirroredTopic, nil)
			return described.Configs, err
		}).Should(ContainElement(And(HaveField("Key", "retention.ms"), HaveField("Value", HaveValue(Equal("172800000"))))))
		west.awaitCopy(ctx, east, mirroredTopic)
	})

	It("passes a changed spec to the brokers, also through a Secret that was restored without its owner", func(ctx SpecContext) {
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "patch", "secret", "west-mirrors", "--type=merge", "-p", `{"metadata":{"ownerReferences":null}}`))
		edit(ctx, c, standby, func() { standby.Spec.MaxBytesPerSecond = "10Mi" })
		await(ctx, standby, fw.HaveTrue(hwv1alpha1.MirrorAccepted), caughtUp)
		secret := &corev1.Secret{}
		Expect(c.Client.Get(ctx, c.Key("west-mirrors"), secret)).To(Succeed())
		Expect(secret.OwnerReferences).To(ConsistOf(HaveField("UID", west.set.UID)))
		Expect(secret.Data[specs.MirrorsKey]).To(ContainSubstring(`"maxBytesPerSecond":10485760`))
	})

	It("reports a missing ACL, and continues once it is back", func(ctx SpecContext) {
		granted := east.reader.Spec.ACLs
		edit(ctx, c, east.reader, func() { east.reader.Spec.ACLs = readerACLs(hwv1alpha1.OperationDescribeConfigs) })
		await(ctx, standby, stopped(hwv1alpha1.ReasonNotAuthorized), fw.HaveTrue(hwv1alpha1.ConditionStalled))
		Expect(standby.Status.Problems).NotTo(BeEmpty())
		edit(ctx, c, east.reader, func() { east.reader.Spec.ACLs = granted })
		await(ctx, standby, caughtUp)
	})

	It("keeps its topics read-only when it is deleted, and continues when it is created again", func(ctx SpecContext) {
		Expect(c.Client.Delete(ctx, standby)).To(Succeed())
		Eventually(ctx, partitionsOf).WithArguments(standby).Within(fw.Seconds(60)).Should(BeEmpty())
		west.awaitCopy(ctx, east, mirroredTopic)
		Expect(produce(ctx, west.client(ctx), mirroredTopic, "rejected", 1)).Error().To(MatchError(kerr.PolicyViolation))

		fw.Must(produce(ctx, east.client(ctx), mirroredTopic, "second", 20))
		standby = west.mirrorOf(ctx, east)
		Expect(c.Client.Create(ctx, standby)).To(Succeed())
		west.awaitCopy(ctx, east, mirroredTopic)
	})

	It("fails over by force, and aborts the open transaction", func(ctx SpecContext) {
		open := east.client(ctx, kgo.TransactionalID("till"))
		Expect(open.BeginTransaction()).To(Succeed())
		fw.Must(produce(ctx, open, payments, "open", 5))
		west.awaitCopy(ctx, east, payments)
		await(ctx, standby, caughtUp)

		By("writing records that the copy never gets")
		west.hibernate(ctx, true)
		fw.Must(produce(ctx, east.client(ctx), mirroredTopic, "lost", 7))
		east.hibernate(ctx, true)
		west.hibernate(ctx, false)
		await(ctx, standby, stopped(hwv1alpha1.ReasonSourceUnreachable))

		force := func(spec *hwv1alpha1.MirrorSpec) {
			spec.Promotion = &hwv1alpha1.MirrorPromotion{Mode: hwv1alpha1.PromotionForced}
		}
		Expect(plan(ctx, standby, force)).To(And(ContainSubstring("promote 2 topics"), ContainSubstring("leave records behind")))
		edit(ctx, c, standby, func() { force(&standby.Spec) })
		await(ctx, standby, fw.HaveTrue(hwv1alpha1.MirrorPromoted).WithReason(hwv1alpha1.ReasonPromotedByForce))
		Expect(c.Events(ctx, hwv1alpha1.EventPromotionForced)).NotTo(BeEmpty())

		Expect(produce(ctx, west.client(ctx), mirroredTopic, "west", 30)).To(BeEquivalentTo(120))
		fw.Must(mirroredGroup.Consume(ctx, west.seeds(ctx), 40, 130))
		fw.Must(produce(ctx, west.client(ctx), payments, "west", 1))
		Expect(west.read(ctx, payments, kgo.FetchIsolationLevel(kgo.ReadCommitted()))).To(And(
			ContainElement(ContainSubstring("west-0")), Not(ContainElement(ContainSubstring("open")))))
	})

	It("keeps the diverged records of the old primary until a resync discards them", func(ctx SpecContext) {
		east.hibernate(ctx, false)
		firstEpoch := fw.Must(workload.ReadAll(ctx, east.seeds(ctx), mirroredTopic))[0].LeaderEpoch
		failback = east.mirrorOf(ctx, west)
		Expect(c.Client.Create(ctx, failback)).To(Succeed())
		await(ctx, failback, stopped(hwv1alpha1.ReasonTopicExists))
		edit(ctx, c, failback, func() { failback.Spec.ExistingTopics = hwv1alpha1.ExistingTopicsTakeOver })
		await(ctx, failback, stopped(hwv1alpha1.ReasonDiverged))
		Eventually(ctx, c.Local.Object(failback)).Should(HaveField("Status.Problems", ContainElement(HaveField("Message", ContainSubstring("from 120 to 126")))))
		Expect(east.read(ctx, mirroredTopic)).To(ContainElement(ContainSubstring("lost-6")))

		consent := func(spec *hwv1alpha1.MirrorSpec) {
			spec.Resync = &hwv1alpha1.MirrorResync{Topics: []hwv1alpha1.NamePattern{".*"}, RequestedAt: metav1.Now()}
		}
		Expect(plan(ctx, failback, consent)).To(ContainSubstring("delete records"))
		edit(ctx, c, failback, func() { consent(&failback.Spec) })
		await(ctx, failback, caughtUp)
		east.awaitCopy(ctx, west, mirroredTopic)
		east.awaitCopy(ctx, west, payments)
		By("checking that the common records were not copied again, which would give them a later leader epoch")
		Expect(fw.Must(workload.ReadAll(ctx, east.seeds(ctx), mirroredTopic))[0].LeaderEpoch).To(Equal(firstEpoch))
		Expect(c.Events(ctx, hwv1alpha1.EventRecordsDiscarded)).NotTo(BeEmpty())
	})

	It("fails back as planned, with the last records and group offsets", func(ctx SpecContext) {
		fw.Must(produce(ctx, west.client(ctx), mirroredTopic, "last", 10))
		fw.Must(mirroredGroup.Consume(ctx, west.seeds(ctx), 130, 155))
		edit(ctx, c, failback, func() {
			failback.Spec.Promotion = &hwv1alpha1.MirrorPromotion{Mode: hwv1alpha1.PromotionPlanned, QuietPeriod: new(hwv1alpha1.Duration("5s"))}
		})
		await(ctx, failback, fw.HaveTrue(hwv1alpha1.MirrorPromoted).WithReason(hwv1alpha1.ReasonPromoted))
		Expect(plugin(ctx, "", "mirror verify "+failback.Name)).To(MatchRegexp(`orders-0 +150 +0 +0 +identical`))
		Expect(produce(ctx, east.client(ctx), mirroredTopic, "east", 1)).To(BeEquivalentTo(160))
		fw.Must(mirroredGroup.Consume(ctx, east.seeds(ctx), 155, 161))
	})

	It("leaves topics that a Topic can adopt", func(ctx SpecContext) {
		Eventually(ctx, partitionsOf).WithArguments(failback).Should(BeEmpty())
		Expect(c.Client.Delete(ctx, failback)).To(Succeed())
		before, topic := fw.Must(east.read(ctx, mirroredTopic)), highwatertest.NewTopic(east.set, mirroredTopic, 2, 3)
		Expect(c.Local.CreateTopic(ctx, topic)).To(Succeed())
		Expect(topic.Status.Origin).To(Equal(hwv1alpha1.OriginAdopted))
		Expect(east.read(ctx, mirroredTopic)).To(Equal(before))
	})

	It("has written the password to no log, metadata record, status or event", func(ctx SpecContext) {
		password, searched := string(east.secret(ctx).Data[hwv1alpha1.UserKeyPassword]), 0
		Expect(c.Kubectl(ctx, "get", "mirrors,hwreplicasets,partitions,events,pods,configmaps", "-A", "-o", "yaml")).NotTo(ContainSubstring(password))
		Expect(filepath.WalkDir(c.Local.Dir(), func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() && filepath.Ext(path) == ".log" {
				content, _ := os.ReadFile(path) // A segment can be deleted meanwhile.
				Expect(strings.Contains(string(content), password)).To(BeFalse(), path)
				searched++
			}
			return nil
		})).To(Succeed())
		Expect(searched).To(BeNumerically(">", 10))
	})
})
