package security

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// teams is a cluster of 1 node with the default security, and 2 tenants.
type teams struct {
	*fw.Cluster
	terminal      *fw.Terminal
	shop, billing tenant
}

func newTeams(edits ...func(context.Context, *fw.Cluster, *hwv1alpha1.ReplicaSet)) *teams {
	c := &teams{Cluster: fw.NewCluster(fw.Setup{})}
	c.terminal = fw.NewTerminal(c.Cluster)
	BeforeAll(func(ctx SpecContext) {
		rs := highwatertest.NewReplicaSet(c.Namespace, fw.ReplicaSetName, 1)
		rs.Spec = hwv1alpha1.ReplicaSetSpec{Replicas: 1, Quorum: hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumCombined}, Storage: rs.Spec.Storage}
		for _, edit := range edits {
			edit(ctx, c.Cluster, rs)
		}
		Expect(c.Client.Create(ctx, rs)).To(Succeed())
		Expect(c.Client.Create(ctx, highwatertest.NewPartition(rs, fw.Topic, 1))).To(Succeed())
		Eventually(ctx, c.Healthy).Within(fw.Seconds(180)).Should(Succeed())
		c.shop, c.billing = newTenant(ctx, c.Cluster, "shop", "shop."), newTenant(ctx, c.Cluster, "billing", "billing.")
		grantTo(ctx, c.Cluster, c.shop, c.billing)
	})
	return c
}

// administrator is the ReplicaSet's own namespace, for the methods of a tenant.
func (c *teams) administrator() tenant { return tenant{Cluster: c.Cluster, rs: c.shop.rs} }

// newTopic returns a Topic with 1 partition in the tenant's namespace.
func (t tenant) newTopic(name string) *hwv1alpha1.Topic {
	topic := highwatertest.NewTopic(t.rs, name, 1, 1)
	topic.Namespace, topic.Spec.ReplicaSetRef.Namespace = t.Namespace, t.rs.Namespace
	return topic
}

// patch applies an edit of an object.
func (t tenant) patch(ctx context.Context, object client.Object, edit func()) {
	GinkgoHelper()
	before := object.DeepCopyObject().(client.Object)
	edit()
	Expect(t.Client.Patch(ctx, object, client.MergeFrom(before))).To(Succeed())
}

// pollOnce returns the values that arrive within a second, and the first error of a partition.
func pollOnce(ctx context.Context, consumer *kgo.Client) (values []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, fw.Seconds(1))
	defer cancel()
	fetches := consumer.PollFetches(ctx)
	for _, record := range fetches.Records() {
		values = append(values, string(record.Value))
	}
	return values, fetches.Err()
}

var _ = Describe("A shared topic", Ordered, label, Label("daily", "daily-sharing"), fw.NeedsLocal, func() {
	const name = "shop.orders"
	c := newTeams()
	var topic *hwv1alpha1.Topic
	var reader *hwv1alpha1.User
	var owner, guest userLogin
	readers := []hwv1alpha1.TopicReader{{Namespace: "billing"}}
	write := func(ctx context.Context, l userLogin, topic, value string) error {
		return l.client(ctx, kgo.UnknownTopicRetries(0)).ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr()
	}
	committedReaders := func(ctx context.Context) ([]string, error) {
		err := c.Client.Get(ctx, client.ObjectKeyFromObject(topic), topic)
		return topic.Status.Readers, err
	}
	expectDenial := func(ctx context.Context, consumer *kgo.Client) {
		GinkgoHelper()
		Eventually(ctx, func(ctx context.Context) error {
			_, err := pollOnce(ctx, consumer)
			return err
		}).Should(MatchError(kerr.TopicAuthorizationFailed))
	}

	It("cannot be taken by the tenant that wants to read it", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		topic = c.shop.newTopic(name)
		c.shop.create(ctx, topic)
		u := c.shop.newUser("shop.app", hwv1alpha1.UserPassword, hwv1alpha1.OperationRead, hwv1alpha1.OperationWrite)
		c.shop.create(ctx, u)
		owner = loginFrom(ctx, c.shop.Cluster, u.Name)
		Eventually(ctx, write).WithArguments(owner, name, "first").Should(Succeed())

		impostor := c.billing.newTopic(name)
		impostor.Spec.Readers = readers
		Expect(c.Client.Create(ctx, impostor)).To(Succeed())
		Expect(c.Local.WaitFor(ctx, impostor, fw.HaveFalse(hwv1alpha1.TopicAccepted).WithReason(hwv1alpha1.ReasonOutsideGrant))).To(Succeed())
		reader = c.billing.newUser("billing.app", hwv1alpha1.UserPassword, hwv1alpha1.OperationRead)
		reader.Spec.ACLs = append(reader.Spec.ACLs, allow(hwv1alpha1.ResourceTopic, name, hwv1alpha1.OperationRead))
		Expect(c.Client.Create(ctx, reader)).To(Succeed())
		c.billing.awaitRejection(ctx, reader, hwv1alpha1.ReasonOutsideGrant)
	})

	It("can be read, and only read, once its owner lists the tenant", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		c.shop.patch(ctx, topic, func() { topic.Spec.Readers = readers })
		Expect(c.Local.WaitFor(ctx, reader, fw.HaveTrue(hwv1alpha1.UserReady))).To(Succeed())
		guest = loginFrom(ctx, c.billing.Cluster, reader.Name)
		Eventually(ctx, committedReaders).Should(ConsistOf("billing"))
		consumer := guest.client(ctx, kgo.ConsumeTopics(name), kgo.ConsumerGroup("billing.reports"))
		Eventually(ctx, pollOnce).WithArguments(consumer).Within(fw.Seconds(60)).Should(ConsistOf("first"))
		Expect(c.terminal.Script(ctx, "kubectl highwater access -n "+c.Namespace+" topic "+name+" --user shop/shop.app")).
			To(fw.ExitWith(0, "User:billing.app", "shared with namespace billing"))

		last := len(reader.Spec.ACLs) - 1
		c.billing.patch(ctx, reader, func() { reader.Spec.ACLs[last].Operations = []hwv1alpha1.ACLOperation{"Read", "Write"} })
		c.billing.awaitRejection(ctx, reader, hwv1alpha1.ReasonOutsideGrant)
		Expect(write(ctx, guest, name, "forged")).To(MatchError(ContainSubstring("AUTHORIZATION_FAILED")))
		c.billing.patch(ctx, reader, func() { reader.Spec.ACLs[last].Operations = []hwv1alpha1.ACLOperation{"Read"} })
	})

	It("stops an open consumer when the reader is removed, and when the Topic is deleted", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		for _, revoke := range []func(){
			func() {
				c.shop.patch(ctx, topic, func() { topic.Spec.Readers = nil })
				Eventually(ctx, committedReaders).Should(BeEmpty())
			},
			func() { Expect(c.Client.Delete(ctx, topic)).To(Succeed()) },
		} {
			c.shop.patch(ctx, topic, func() { topic.Spec.Readers = readers })
			Eventually(ctx, committedReaders).Should(ConsistOf("billing"))
			consumer := guest.client(ctx, kgo.ConsumeTopics(name), kgo.FetchMaxWait(100*time.Millisecond))
			Eventually(ctx, pollOnce).WithArguments(consumer).Should(ContainElement("first"))
			revoke()
			expectDenial(ctx, consumer)
			c.billing.awaitRejection(ctx, reader, hwv1alpha1.ReasonOutsideGrant)
			Expect(guest.connects(ctx)).To(Succeed())
		}
	})

	It("can be the administrator's", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		topic = c.administrator().newTopic("rates")
		topic.Spec.Readers = readers
		c.administrator().create(ctx, topic)
		Expect(c.terminal.Script(ctx, "echo euro | kubectl highwater produce -n "+c.Namespace+" rates")).To(fw.ExitWith(0))
		c.billing.patch(ctx, reader, func() { reader.Spec.ACLs[len(reader.Spec.ACLs)-1].Resource.Name = topic.Name })
		Eventually(ctx, committedReaders).Should(ConsistOf("billing"))
		Eventually(ctx, pollOnce).WithArguments(guest.client(ctx, kgo.ConsumeTopics(topic.Name))).Should(ConsistOf("euro"))

		By("deleting the reader's User")
		Expect(c.Client.Delete(ctx, reader)).To(Succeed())
		Eventually(ctx, committedReaders).Should(BeEmpty())
	})
})
