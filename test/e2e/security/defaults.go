package security

import (
	"context"
	"crypto/tls"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/wire/clientconfig"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

var _ = Describe("The shortest manifest", Ordered, label, Label("defaults", "smoke"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{})
	t := newTerminal(c)

	BeforeAll(func(ctx SpecContext) {
		rs := highwatertest.NewReplicaSet(c.Namespace, fw.ReplicaSetName, 1)
		rs.Spec = hwv1alpha1.ReplicaSetSpec{Replicas: 1, Quorum: hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumCombined}, Storage: rs.Spec.Storage}
		Expect(c.Client.Create(ctx, rs)).To(Succeed())
		Expect(c.Client.Create(ctx, highwatertest.NewPartition(rs, fw.Topic, 1))).To(Succeed())
		Eventually(ctx, c.Healthy).Within(fw.Seconds(180)).Should(Succeed())
	})

	It("lets the plugin act as the admin User", func(ctx SpecContext) {
		Expect(c.ReplicaSet(ctx)).To(fw.HaveTrue(hwv1alpha1.ReplicaSetSecured))
		Expect(t.Script(ctx, "echo hello | kubectl highwater produce orders && kubectl highwater consume orders")).
			To(fw.ExitWith(0, "Using User logs-admin", "\nhello\n"))
	})

	It("gives a local client a configuration that verifies the brokers", func(ctx SpecContext) {
		dir := GinkgoT().TempDir()
		Expect(t.Script(ctx, t.Plugin()+" dev --dir "+c.Local.Dir()+" bootstrap logs --config "+dir)).To(fw.ExitWith(0))
		config := fw.Must(clientconfig.Load(filepath.Join(dir, hwv1alpha1.UserKeyJavaConfig)))
		Expect(config.TLS.InsecureSkipVerify).To(BeFalse())
		records := fw.Must(workload.ReadPartition(ctx, fw.Topic, 0, append(config.Options(), kgo.SeedBrokers(config.BootstrapServers))...))
		Expect(records).To(ConsistOf(HaveField("Value", BeEquivalentTo("hello"))))
	})

	DescribeTable("serves no client without credentials", func(ctx SpecContext, port string) {
		address := fw.Must(c.Local.Address(ctx, 0, port))
		trusting := &tls.Config{InsecureSkipVerify: true} //nolint:gosec // The client is the one that must be rejected.
		for _, transport := range [][]kgo.Opt{nil, {kgo.DialTLSConfig(trusting)}} {
			kafka := fw.Must(kgo.NewClient(append(transport, kgo.SeedBrokers(address), kgo.RequestRetries(0))...))
			DeferCleanup(kafka.Close)
			for _, request := range []kmsg.Request{kmsg.NewPtrMetadataRequest(), kmsg.NewPtrFetchRequest()} {
				attempt, cancel := context.WithTimeout(ctx, 10*time.Second)
				Expect(kafka.SeedBrokers()[0].Request(attempt, request)).Error().To(HaveOccurred())
				cancel()
			}
		}
	}, Entry("on the client port", "client-9096"), Entry("on the replication port", "internal"), Entry("on the controller port", "controller"))
})
