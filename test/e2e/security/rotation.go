package security

import (
	"crypto/tls"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

var _ = Describe("CA rotation under a producer that never reloads its trust bundle", Ordered, label, Label("rotation"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{MaxRestartBackoff: time.Second})
	var (
		original *tls.Config
		producer *workload.Producer
		running  map[types.UID]int32
	)
	BeforeAll(func(ctx SpecContext) {
		start(ctx, c, withEncryptedListener(newReplicaSet(c)))
		original, running = startupTLS(ctx, c), incarnations(ctx, c)
		producer = startEncryptedProducer(ctx, c, original, fw.Topic)
	})
	JustAfterEach(func(ctx SpecContext) {
		Expect(presented(ctx, c, original)).To(HaveLen(3), "new connections with the original trust bundle")
		expectOperatorConnected(ctx, c)
		verifyProgress(ctx, c, producer)
		Expect(incarnations(ctx, c)).To(Equal(running), "no node restarts")
		Expect(c.Events(ctx, hwv1alpha1.EventISRShrunk)).To(BeEmpty())
	})

	It("replaces both CAs on request", func(ctx SpecContext) {
		old, name := clusterCA(ctx, c), specs.ClientsCASecretName(c.ReplicaSet(ctx))
		oldClients := fw.Must(pki.ParseAuthority(readSecret(ctx, c, name).Data))
		editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) {
			request := &hwv1alpha1.CertificateAuthority{RotateAt: new(metav1.Now())}
			spec.TLS.ClusterCA, spec.TLS.ClientsCA = request, request
		})
		awaitOnly(ctx, c, awaitNewClusterCA(ctx, c, old))
		Expect(fw.Must(pki.ParseAuthority(readSecret(ctx, c, name).Data)).Previous.PEM()).To(Equal(oldClients.Trusted().PEM()))
		Expect(c.Events(ctx, hwv1alpha1.EventCARotated)).To(HaveLen(2))
		Expect(c.Events(ctx, hwv1alpha1.EventCARetired)).To(HaveLen(1))
	}, fw.Limit(4*time.Minute))

	It("revokes the cluster CA although the operator is killed meanwhile", func(ctx SpecContext) {
		old := clusterCA(ctx, c)
		editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.TLS.ClusterCA.RevokeAt = new(metav1.Now()) })
		ca := awaitNewClusterCA(ctx, c, old)
		Expect(c.KillOperator(ctx)).To(Succeed())
		awaitOnly(ctx, c, ca)
	}, fw.Limit(4*time.Minute))

	It("replaces a deleted CA Secret and a deleted node Secret", func(ctx SpecContext) {
		old, rs := clusterCA(ctx, c), c.ReplicaSet(ctx)
		for _, name := range []string{specs.ClusterCASecretName(rs), specs.NodeSecretName(rs, 1)} {
			Expect(c.Client.Delete(ctx, readSecret(ctx, c, name))).To(Succeed())
		}
		awaitOnly(ctx, c, awaitNewClusterCA(ctx, c, old))
	}, fw.Limit(4*time.Minute))

	It("keeps the certificates if the CA's key is lost", func(ctx SpecContext) {
		old, before := clusterCA(ctx, c), fw.Must(presented(ctx, c, original))
		whileOperatorIsDown(ctx, c, func() {
			Expect(c.Client.Delete(ctx, readSecret(ctx, c, specs.ClusterCASecretName(c.ReplicaSet(ctx))))).To(Succeed())
		})
		awaitNewClusterCA(ctx, c, old)
		awaitCertificates(ctx, c, metav1.ConditionTrue, hwv1alpha1.ReasonCARotating)
		Expect(fw.Must(presented(ctx, c, original)).PEM()).To(Equal(before.PEM()))
	}, fw.Limit(4*time.Minute))

	It("finishes that rotation on request, for clients that have reloaded", func(ctx SpecContext) {
		old := clusterCA(ctx, c)
		Expect(producer.Stop(ctx)).To(Succeed())
		original = startupTLS(ctx, c)
		const topic = "reloaded"
		Expect(c.Client.Create(ctx, highwatertest.NewPartition(c.ReplicaSet(ctx), topic, 3))).To(Succeed())
		Eventually(ctx, c.Healthy).Should(Succeed())
		producer = startEncryptedProducer(ctx, c, original, topic)
		editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.TLS.ClusterCA.RotateAt = new(metav1.Now()) })
		awaitOnly(ctx, c, awaitNewClusterCA(ctx, c, old))
	}, fw.Limit(4*time.Minute))
})
