package security

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/testkit/strimzitest"
	"github.com/highwater-io/highwater/internal/wire/clientconfig"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("An imported Strimzi cluster", Ordered, label, Label("strimzi"), fw.NeedsLocal, func() {
	const service = "my-cluster-kafka-bootstrap"
	c := fw.NewCluster(fw.Setup{})
	var strimzi strimzitest.Installation

	// connect returns a client with the properties that it had for Strimzi. The local backend has no Services or DNS, so the
	// dialer follows the stored Service to a pod's port, and verifies all brokers under the bootstrap name.
	connect := func(ctx context.Context, properties string, options ...kgo.Opt) *kgo.Client {
		GinkgoHelper()
		file := filepath.Join(GinkgoT().TempDir(), "client.properties")
		trust := "\nssl.truststore.type=PEM\nssl.truststore.certificates=" + inline(strimzi.ClusterCA.Certificate)
		Expect(os.WriteFile(file, []byte(properties+trust), 0o600)).To(Succeed())
		config := fw.Must(clientconfig.Load(file))
		host, port, err := net.SplitHostPort(config.BootstrapServers)
		Expect(err).NotTo(HaveOccurred())
		stored := &corev1.Service{}
		Expect(c.Client.Get(ctx, c.Key(host), stored)).To(Succeed())
		i := slices.IndexFunc(stored.Spec.Ports, func(p corev1.ServicePort) bool { return strconv.Itoa(int(p.Port)) == port })
		Expect(i).To(BeNumerically(">=", 0), "Service %s has no port %s", host, port)
		backend := fw.Must(c.Local.Address(ctx, 0, stored.Spec.Ports[i].TargetPort.String()))
		config.TLS.ServerName = host
		options = append(options, kgo.SeedBrokers(config.BootstrapServers), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			return (&tls.Dialer{Config: config.TLS}).DialContext(ctx, network, strings.Replace(address, config.BootstrapServers, backend, 1))
		}))
		if config.SASL != nil {
			options = append(options, kgo.SASL(config.SASL))
		}
		cl := fw.Must(kgo.NewClient(options...))
		DeferCleanup(cl.Close)
		return cl
	}

	It("starts beside Strimzi, and takes over its Service once that is deleted", func(ctx SpecContext) {
		strimzi = fw.Must(strimzitest.New())
		fw.Must(c.KubectlWithInput(ctx, strimzi.Children(), "create", "-n", c.Namespace, "-f", "-"))
		cmd := exec.CommandContext(ctx, fw.CLI(), "import", "-r", fw.ReplicaSetName, "-n", c.Namespace, "--keep-ca", "-")
		cmd.Stdin, cmd.Stderr = strings.NewReader(strimzitest.Definition), GinkgoWriter
		manifests, _ := cmd.Output()
		Expect(cmd.ProcessState.ExitCode()).To(Equal(session.ExitProblem), "each user has a warning about its credentials")
		fw.Must(c.KubectlWithInput(ctx, string(manifests), "apply", "-f", "-"))
		fw.Must(c.KubectlWithInput(ctx, string(manifests), "wait", "--for=condition=Ready", "-f", "-", "--timeout", fw.Seconds(180).String()))

		fw.Must(c.Kubectl(ctx, "delete", "service", service, "-n", c.Namespace))
		Eventually(ctx, func() error { return c.Client.Get(ctx, c.Key(service), &corev1.Service{}) }).Should(Succeed())
	})

	It("serves a client with its original password, trust store and address on port 9093", func(ctx SpecContext) {
		cl := connect(ctx, fmt.Sprintf("bootstrap.servers=%s:9093\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n"+
			`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="shop" password=%q;`, service, strimzi.Password))
		Eventually(ctx, func() error {
			return cl.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("first")}).FirstErr()
		}).Should(Succeed())
		Eventually(ctx, func() []kadm.Config {
			return fw.Must(kadm.NewClient(cl).DescribeTopicConfigs(ctx, "orders"))[0].Configs
		}).Should(ContainElements(
			And(HaveField("Key", "retention.ms"), HaveField("Value", new("2592000000"))), And(HaveField("Key", "min.insync.replicas"), HaveField("Value", new("2")))))
	})

	It("serves a client with its original certificate on port 9094, within its ACLs", func(ctx SpecContext) {
		cl := connect(ctx, fmt.Sprintf("bootstrap.servers=%s:9094\nsecurity.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.certificate.chain=%s\nssl.keystore.key=%s",
			service, inline(strimzi.Billing.Certificate), inline(strimzi.Billing.Key)), kgo.ConsumeTopics("orders"), kgo.DisableIdempotentWrite())
		Eventually(ctx, func(ctx context.Context) []*kgo.Record {
			ctx, cancel := context.WithTimeout(ctx, fw.Seconds(1))
			defer cancel()
			return cl.PollFetches(ctx).Records()
		}).Should(ContainElement(HaveField("Value", []byte("first"))))
		Expect(cl.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr()).To(MatchError(kerr.TopicAuthorizationFailed))
	})
})

// inline writes PEM as the value of a Java property.
func inline(pem string) string { return strings.ReplaceAll(pem, "\n", `\n`) }
