package security

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// encryptedPort is the TLS listener of withEncryptedListener.
const encryptedPort = 9096

// withEncryptedListener keeps the default listener, through which the specs read records back.
func withEncryptedListener(rs *hwv1alpha1.ReplicaSet) *hwv1alpha1.ReplicaSet {
	rs.Spec.Listeners = &[]hwv1alpha1.Listener{{Name: "plain", Port: specs.PortExternal}, {Name: "tls", Port: encryptedPort, TLS: true}}
	return rs
}

// startupTLS returns the configuration of a client that loads its trust bundle now, and never again.
func startupTLS(ctx context.Context, c *fw.Cluster) *tls.Config {
	GinkgoHelper()
	config := clientTLS(ctx, c)
	config.ServerName = specs.BootstrapHost(c.ReplicaSet(ctx))
	return config
}

// startEncryptedProducer writes to a topic through the TLS listener until cleanup.
func startEncryptedProducer(ctx context.Context, c *fw.Cluster, config *tls.Config, topic string) *workload.Producer {
	GinkgoHelper()
	seed := fw.Must(c.Local.Address(ctx, 0, specs.ListenerPortName(encryptedPort)))
	client := fw.Must(workload.NewClient([]string{seed}, kgo.DialTLSConfig(config)))
	producer := workload.Run(client, workload.Config{Topic: topic, Interval: 5 * time.Millisecond})
	DeferCleanup(producer.Abort)
	return producer
}

// verifyProgress waits for further acknowledgements, and asserts that no write has failed or been lost.
func verifyProgress(ctx context.Context, c *fw.Cluster, producer *workload.Producer) {
	GinkgoHelper()
	acked := func() int { count, _ := producer.Acked(); return count }
	Eventually(ctx, acked).Should(BeNumerically(">=", acked()+100))
	c.Local.VerifyProducer(ctx, producer)
}

// presented opens a new connection to each broker's TLS listener, and returns the certificates.
func presented(ctx context.Context, c *fw.Cluster, config *tls.Config) (all pki.Bundle, err error) {
	for id := range c.ReplicaSet(ctx).Spec.Replicas {
		var address string
		var conn net.Conn
		if address, err = c.Local.Address(ctx, id, specs.ListenerPortName(encryptedPort)); err == nil {
			conn, err = (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", address)
		}
		if err != nil {
			return nil, fmt.Errorf("broker %d: %w", id, err)
		}
		all = append(all, conn.(*tls.Conn).ConnectionState().PeerCertificates[0])
		conn.Close()
	}
	return all, nil
}

func clusterCA(ctx context.Context, c *fw.Cluster) *pki.Authority {
	GinkgoHelper()
	return fw.Must(pki.ParseAuthority(readSecret(ctx, c, specs.ClusterCASecretName(c.ReplicaSet(ctx))).Data))
}

// awaitNewClusterCA waits until the CA is no longer old.
func awaitNewClusterCA(ctx context.Context, c *fw.Cluster, old *pki.Authority) *pki.Authority {
	GinkgoHelper()
	Eventually(ctx, func() bool { return clusterCA(ctx, c).Certificate().Equal(old.Certificate()) }).Should(BeFalse())
	return clusterCA(ctx, c)
}

// awaitCertificates waits until CertificatesValid has the reason at the current generation.
func awaitCertificates(ctx context.Context, c *fw.Cluster, status metav1.ConditionStatus, reason string) {
	GinkgoHelper()
	condition := fw.HaveFalse(hwv1alpha1.ReplicaSetCertificatesValid)
	if status == metav1.ConditionTrue {
		condition = fw.HaveTrue(hwv1alpha1.ReplicaSetCertificatesValid)
	}
	Eventually(ctx, c.ReplicaSet).Should(condition.WithReason(reason))
}

// awaitOnly waits until all holders trust only ca and the brokers present certificates from it.
func awaitOnly(ctx context.Context, c *fw.Cluster, ca *pki.Authority) {
	GinkgoHelper()
	rs := c.ReplicaSet(ctx)
	Eventually(ctx, func(g Gomega) {
		for _, name := range holderSecrets(rs) {
			g.Expect(readSecret(ctx, c, name).Data["ca.crt"]).To(Equal(ca.Chain[:1].PEM()), name)
		}
		certificates, err := presented(ctx, c, startupTLS(ctx, c))
		g.Expect(err).NotTo(HaveOccurred())
		for _, certificate := range certificates {
			g.Expect(certificate.CheckSignatureFrom(ca.Certificate())).To(Succeed())
		}
	}).Should(Succeed())
	awaitCertificates(ctx, c, metav1.ConditionTrue, hwv1alpha1.ReasonCertificatesCurrent)
}

func holderSecrets(rs *hwv1alpha1.ReplicaSet) []string {
	names := []string{specs.OperatorSecretName(rs), specs.ViewerSecretName(rs)}
	for _, node := range specs.Nodes(omission.InForce(rs)) {
		names = append(names, specs.NodeSecretName(rs, node.ID))
	}
	return names
}

// incarnations identifies the running containers: it changes when a pod or a container restarts.
func incarnations(ctx context.Context, c *fw.Cluster) map[types.UID]int32 {
	GinkgoHelper()
	all := map[types.UID]int32{}
	for _, pod := range c.NodePods(ctx) {
		all[pod.UID] = pod.Status.ContainerStatuses[0].RestartCount
	}
	return all
}

// whileOperatorIsDown runs f while the operator does nothing, and then starts one that remembers nothing.
func whileOperatorIsDown(ctx context.Context, c *fw.Cluster, f func()) {
	GinkgoHelper()
	Eventually(ctx, func() ([]int, error) { return localkube.Signal(c.Local.Dir(), fw.Operator, localkube.Pause) }).ShouldNot(BeEmpty())
	defer func() { Expect(c.KillOperator(ctx)).To(Succeed()) }()
	f()
}

// expectOperatorConnected has the operator create a topic, for which it needs a working certificate.
func expectOperatorConnected(ctx context.Context, c *fw.Cluster) {
	GinkgoHelper()
	p := highwatertest.NewPartition(c.ReplicaSet(ctx), fmt.Sprint("probe-", time.Now().UnixNano()), 3)
	Expect(c.Client.Create(ctx, p)).To(Succeed())
	Eventually(ctx, c.Healthy).Within(fw.Seconds(120)).Should(Succeed())
}
