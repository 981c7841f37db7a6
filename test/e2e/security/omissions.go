package security

import (
	"context"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

var _ = Describe("Manifests that lose fields", Ordered, label, Label("omissions"), fw.NeedsLocal, func() {
	const records, port = 100, "external"
	type config = map[string]hwv1alpha1.ConfigValue
	c := fw.NewCluster(fw.Setup{})
	// Only these settings and the ReplicaSet's 30 days keep records that are as many days old as ages has.
	topics := map[string]config{
		"timed": {"retention.ms": "-1"}, "compacted": {"cleanup.policy": "compact"}, "inheriting": nil, "control": {"retention.ms": "-1"},
	}
	ages := map[string]int{"timed": 40, "compacted": 40, "inheriting": 10, "control": 10}

	shortest := func() *hwv1alpha1.ReplicaSet {
		rs := highwatertest.NewReplicaSet(c.Namespace, fw.ReplicaSetName, 1)
		rs.Spec = hwv1alpha1.ReplicaSetSpec{
			Replicas: 1, Quorum: hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumCombined}, Storage: hwv1alpha1.StorageSpec{Size: rs.Spec.Storage.Size},
			ClientAccess: hwv1alpha1.ClientAccessOpen,
		}
		return rs
	}
	anonymous := func(ctx context.Context) []kgo.Opt {
		return []kgo.Opt{kgo.SeedBrokers(fw.Must(c.Local.Address(ctx, 0, port)))}
	}
	login := func(ctx context.Context) []kgo.Opt {
		return append(anonymous(ctx), fw.Must(c.Local.Pods.Login(ctx, c.ReplicaSet(ctx), "app"))...)
	}
	configure := func(ctx context.Context, name string, to config) {
		t := highwatertest.NewTopic(shortest(), name, 1, 1)
		patch := fmt.Sprintf(`{"spec":{"config":{"retention.ms":%q}}}`, to["retention.ms"])
		if to == nil {
			patch = `{"spec":{"config":null}}`
		}
		Expect(c.Client.Patch(ctx, t, client.RawPatch(types.MergePatchType, []byte(patch)))).To(Succeed())
	}
	logStart := func(ctx context.Context, topic string) (int64, error) {
		kafka := fw.Must(kgo.NewClient(login(ctx)...))
		defer kafka.Close()
		earliest := kmsg.NewListOffsetsRequestTopicPartition()
		earliest.Timestamp = -2
		request := kmsg.NewPtrListOffsetsRequest()
		request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{earliest}}}
		response, err := request.RequestWith(ctx, kafka)
		if err != nil {
			return 0, err
		}
		return response.Topics[0].Partitions[0].Offset, nil
	}
	expectProtected := func(ctx context.Context) {
		GinkgoHelper()
		stalled := func(ctx context.Context) *metav1.Condition {
			return meta.FindStatusCondition(c.ReplicaSet(ctx).Status.Conditions, hwv1alpha1.ConditionStalled)
		}
		Eventually(ctx, stalled).Within(fw.Seconds(180)).Should(HaveValue(HaveField("Message", HavePrefix(hwv1alpha1.ReasonOmissionHeld))))
		Eventually(ctx, c.ReplicaSet).Within(fw.Seconds(180)).Should(fw.HaveTrue(hwv1alpha1.ReplicaSetReady))
		Expect(c.ReplicaSet(ctx).Status.Guarded.Held).To(ConsistOf("spec.authorization", "spec.listeners", "spec.config[log.retention.ms]"))
		for _, topic := range []string{"timed", "compacted", "inheriting"} {
			Expect(workload.ReadPartition(ctx, topic, 0, login(ctx)...)).To(HaveLen(records), topic)
		}
		kafka := fw.Must(kgo.NewClient(append(anonymous(ctx), kgo.RequestRetries(0))...))
		defer kafka.Close()
		Expect(kafka.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest())).Error().To(HaveOccurred())
	}

	BeforeAll(func(ctx SpecContext) {
		rs := shortest()
		rs.Spec.Config = &config{"log.retention.hours": "720"}
		rs.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{SuperUsers: []string{"User:app"}}
		rs.Spec.Listeners = &[]hwv1alpha1.Listener{{
			Name: "scram", Port: 9092, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512},
		}}
		Expect(c.Client.Create(ctx, rs)).To(Succeed())
		Expect(c.Client.Create(ctx, highwatertest.NewUser(rs, "app"))).To(Succeed())
		for name, own := range topics {
			t := highwatertest.NewTopic(rs, name, 1, 1)
			t.Spec.Config = own
			Expect(c.Client.Create(ctx, t)).To(Succeed())
		}
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "wait", "--for=condition=Ready", "--timeout="+fw.Seconds(180).String(), "hwrs,hwt,hwu", "--all"))
		kafka := fw.Must(kgo.NewClient(login(ctx)...))
		defer kafka.Close()
		for name, days := range ages {
			batch := make([]*kgo.Record, records)
			for i := range batch {
				batch[i] = &kgo.Record{Topic: name, Key: fmt.Append(nil, i), Value: []byte("record"), Timestamp: time.Now().AddDate(0, 0, -days)}
			}
			Expect(kafka.ProduceSync(ctx, batch...).FirstErr()).To(Succeed())
		}
	})

	It("keep every record and admit no further client", func(ctx SpecContext) {
		editReplicaSet(ctx, c, func(s *hwv1alpha1.ReplicaSetSpec) { s.Config, s.Authorization, s.Listeners = nil, nil, nil })
		configure(ctx, "timed", nil)
		configure(ctx, "compacted", nil)
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "wait", "--for=condition=Stalled", "--timeout="+fw.Seconds(60).String(), "hwrs/logs", "hwt/timed", "hwt/compacted"))

		By("waiting until retention has applied an explicit value")
		configure(ctx, "control", config{"retention.ms": "604800000"})
		Eventually(ctx, logStart).WithArguments("control").Within(fw.Seconds(90)).WithPolling(time.Second).Should(BeEquivalentTo(records))
		expectProtected(ctx)
	})

	It("do so in a ReplicaSet that adopts the volumes", func(ctx SpecContext) {
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "delete", "hwrs", fw.ReplicaSetName))
		Expect(c.Client.Create(ctx, shortest())).To(Succeed())
		expectProtected(ctx)
	})
})

var _ = Describe("A revert of clientAccess: Open", Ordered, label, Label("omissions"), fw.NeedsLocal, func() {
	const records, topic = 100, "orders"
	c := fw.NewCluster(fw.Setup{})
	awaitAccess := func(ctx context.Context, access hwv1alpha1.ClientAccess) {
		GinkgoHelper()
		Eventually(ctx, c.ReplicaSet).Within(fw.Seconds(180)).Should(And(
			HaveField("Status.ClientAccess", access), fw.HaveTrue(hwv1alpha1.ReplicaSetReady), fw.HaveFalse(hwv1alpha1.ReplicaSetProgressing)))
	}

	It("closes the cluster to anonymous clients", func(ctx SpecContext) {
		rs := highwatertest.NewReplicaSet(c.Namespace, fw.ReplicaSetName, 1)
		rs.Spec.ClientAccess, rs.Spec.Quorum = "", hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumCombined}
		Expect(c.Client.Create(ctx, rs)).To(Succeed())
		Expect(c.Client.Create(ctx, highwatertest.NewTopic(rs, topic, 1, 1))).To(Succeed())
		awaitAccess(ctx, hwv1alpha1.ClientAccessAuthenticated)

		editReplicaSet(ctx, c, func(s *hwv1alpha1.ReplicaSetSpec) { s.ClientAccess = hwv1alpha1.ClientAccessOpen })
		awaitAccess(ctx, hwv1alpha1.ClientAccessOpen)
		seed := kgo.SeedBrokers(fw.Must(c.Local.Address(ctx, 0, "external")))
		producer := fw.Must(kgo.NewClient(seed, kgo.DefaultProduceTopic(topic)))
		defer producer.Close()
		for range records {
			Expect(producer.ProduceSync(ctx, kgo.StringRecord("record")).FirstErr()).To(Succeed())
		}
		Expect(workload.ReadPartition(ctx, topic, 0, seed)).To(HaveLen(records))

		editReplicaSet(ctx, c, func(s *hwv1alpha1.ReplicaSetSpec) { s.ClientAccess = "" })
		awaitAccess(ctx, hwv1alpha1.ClientAccessAuthenticated)
		Expect(c.ReplicaSet(ctx)).To(fw.HaveTrue(hwv1alpha1.ReplicaSetSecured))
		anonymous := fw.Must(kgo.NewClient(seed, kgo.RequestRetries(0)))
		defer anonymous.Close()
		Expect(anonymous.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest())).Error().To(HaveOccurred())
	})
})
