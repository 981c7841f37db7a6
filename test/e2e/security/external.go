package security

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	k8s "sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// The suite runs in the control plane's network namespace, outside the pod network and without the cluster's DNS.
var _ = Describe("A client outside Kubernetes", Ordered, label, Label("external"), fw.NeedsMachine, func() {
	f := &externalFixture{Cluster: fw.NewCluster(fw.Setup{}), password: rand.Text()}
	BeforeAll(f.create)

	It("is given node ports and verifies each broker's certificate", f.expectNodePorts)
	It("is rejected with a wrong password", func(ctx SpecContext) {
		Expect(f.connect(ctx, "wrong").Ping(ctx)).To(MatchError(kerr.SaslAuthenticationFailed))
	})
	It("loses no write when a leader moves to another Node", f.moveLeader)
	It("consumes in a group", f.consumeInGroup)
	It("is not among the NetworkPolicy's peers, which are the nodes and the operator", f.expectOperatorAdmitted)
})

const (
	scramPort int32 = 9097
	// adminPort has no security. The suite uses it to create the credential and to read the records back.
	adminPort int32 = 9098
	scramUser       = "outside"
)

type externalFixture struct {
	*fw.Cluster
	password string
}

func (f *externalFixture) create(ctx context.Context) {
	rs := newReplicaSet(f.Cluster)
	rs.Spec.Storage.StorageClassName = new("shared")
	rs.Spec.NetworkPolicy = &hwv1alpha1.NetworkPolicySpec{}
	rs.Spec.Listeners = &[]hwv1alpha1.Listener{
		{
			Name: "scram", Port: scramPort, Type: hwv1alpha1.ListenerNodePort, TLS: true,
			Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512},
		},
		{Name: "admin", Port: adminPort, Type: hwv1alpha1.ListenerNodePort},
	}
	start(ctx, f.Cluster, rs)
	admin := fw.Must(kgo.NewClient(kgo.SeedBrokers(f.bootstrap(ctx, adminPort)...)))
	defer admin.Close()
	Eventually(ctx, func() error {
		results, err := kadm.NewClient(admin).AlterUserSCRAMs(ctx, nil,
			[]kadm.UpsertSCRAM{{User: scramUser, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: f.password}})
		return errors.Join(err, results.Error())
	}).Should(Succeed())
}

// bootstrap waits until a listener is ready and returns its bootstrap addresses.
func (f *externalFixture) bootstrap(ctx context.Context, port int32) []string {
	GinkgoHelper()
	var status hwv1alpha1.ListenerStatus
	Eventually(ctx, f.ReplicaSet).Should(HaveField("Status.Listeners",
		ContainElement(And(HaveField("Port", port), HaveField("State", hwv1alpha1.ListenerReady)), &status)))
	return strings.Split(status.Bootstrap, ",")
}

// secured returns the options of a client that verifies host names and authenticates with SCRAM.
func (f *externalFixture) secured(ctx context.Context, password string) []kgo.Opt {
	return []kgo.Opt{kgo.DialTLSConfig(clientTLS(ctx, f.Cluster)), kgo.SASL(scram.Auth{User: scramUser, Pass: password}.AsSha512Mechanism())}
}

func (f *externalFixture) connect(ctx context.Context, password string, options ...kgo.Opt) *kgo.Client {
	GinkgoHelper()
	client := fw.Must(kgo.NewClient(slices.Concat(f.secured(ctx, password), options, []kgo.Opt{kgo.SeedBrokers(f.bootstrap(ctx, scramPort)...)})...))
	DeferCleanup(client.Close)
	return client
}

// expectNodePorts checks that each broker advertises its own Node and node port, and responds there.
func (f *externalFixture) expectNodePorts(ctx context.Context) {
	want := map[int32]string{}
	for id, pod := range f.NodePods(ctx) {
		var service corev1.Service
		Expect(f.Client.Get(ctx, f.Key(fmt.Sprintf("%s-%d-%d", fw.ReplicaSetName, scramPort, id)), &service)).To(Succeed())
		want[id] = specs.JoinAddress(pod.Status.HostIP, service.Spec.Ports[0].NodePort)
	}
	client := f.connect(ctx, f.password, kgo.MetadataMinAge(100*time.Millisecond))
	Eventually(ctx, func(g Gomega) {
		metadata, err := kadm.NewClient(client).BrokerMetadata(ctx)
		g.Expect(err).NotTo(HaveOccurred())
		got := map[int32]string{}
		for _, broker := range metadata.Brokers {
			got[broker.NodeID] = specs.JoinAddress(broker.Host, broker.Port)
		}
		g.Expect(got).To(Equal(want))
		versions, err := kadm.NewClient(client).ApiVersions(ctx)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(versions).To(And(HaveLen(len(want)), HaveEach(HaveField("Err", Succeed()))))
	}).Should(Succeed())
	fw.Logf("advertised: %v", want)
}

func (f *externalFixture) moveLeader(ctx context.Context) {
	client := fw.Must(workload.NewClient(f.bootstrap(ctx, scramPort), f.secured(ctx, f.password)...))
	producer := workload.Run(client, workload.Config{Topic: fw.Topic, Interval: 5 * time.Millisecond})
	DeferCleanup(producer.Abort)
	acked := func() int {
		count, _ := producer.Acked()
		return count
	}
	Eventually(ctx, acked).Should(BeNumerically(">", 100))

	leader, _ := f.Leader(ctx, fw.Topic)
	before := f.NodePods(ctx)[leader]
	fw.Must(f.Kubectl(ctx, "cordon", before.Spec.NodeName))
	DeferCleanup(func(ctx SpecContext) { fw.Must(f.Kubectl(ctx, "uncordon", before.Spec.NodeName)) })
	f.DeletePod(ctx, before)
	f.AwaitReplaced(ctx, before)
	Eventually(ctx, f.Healthy).Should(Succeed())
	Expect(f.NodePods(ctx)[leader].Status.HostIP).NotTo(Equal(before.Status.HostIP))
	f.expectNodePorts(ctx)

	By("connecting to the broker's previous address, as a client with old metadata does")
	previous := before.Annotations[specs.AdvertisedAnnotation(scramPort)]
	stale := fw.Must(kgo.NewClient(append(f.secured(ctx, f.password), kgo.SeedBrokers(previous))...))
	defer stale.Close()
	Expect(stale.Ping(ctx)).To(Succeed())

	Eventually(ctx, acked).Should(BeNumerically(">", acked()+100))
	Expect(producer.Stop(ctx)).To(Succeed())
	report := fw.Must(producer.Verify(ctx, f.bootstrap(ctx, adminPort)))
	fw.Logf("%s", report)
	Expect(errors.Join(report.Err(), report.Failed)).To(Succeed())
}

func (f *externalFixture) consumeInGroup(ctx context.Context) {
	consumer := f.connect(ctx, f.password, kgo.ConsumerGroup("outside"), kgo.ConsumeTopics(fw.Topic), kgo.DisableAutoCommit())
	polling, cancel := context.WithTimeout(ctx, fw.Seconds(120))
	defer cancel()
	fetches := consumer.PollFetches(polling)
	Expect(fetches.Err()).To(Succeed())
	Expect(fetches.Records()).NotTo(BeEmpty())
	Expect(consumer.CommitUncommittedOffsets(ctx)).To(Succeed())
}

// expectOperatorAdmitted checks that the operator knows its own namespace and labels. The cluster enforces no policies.
func (f *externalFixture) expectOperatorAdmitted(ctx context.Context) {
	var policy networkingv1.NetworkPolicy
	Expect(f.Client.Get(ctx, f.Key(specs.NetworkPolicyName(f.ReplicaSet(ctx))), &policy)).To(Succeed())
	var admitted []corev1.Pod
	for _, peer := range policy.Spec.Ingress[0].From {
		namespace := f.Namespace
		if peer.NamespaceSelector != nil {
			namespace = peer.NamespaceSelector.MatchLabels[corev1.LabelMetadataName]
		}
		admitted = append(admitted, f.ListPods(ctx, k8s.InNamespace(namespace), k8s.MatchingLabels(peer.PodSelector.MatchLabels))...)
	}
	Expect(admitted).To(ConsistOf(
		HaveField("Name", fw.PodName(0)), HaveField("Name", fw.PodName(1)), HaveField("Name", fw.PodName(2)),
		HaveField("Name", HavePrefix(fw.OperatorName))))
}
