package security

import (
	"context"
	"crypto/tls"
	"maps"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/identity"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("A cluster with mutual TLS", Ordered, label, Label("recovery"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{MaxRestartBackoff: time.Second})
	var (
		original *tls.Config
		traffic  fw.Traffic
	)
	// reissue gives every holder a certificate that ca issued at the time.
	reissue := func(ctx context.Context, ca *pki.Authority, at time.Time, lifetime time.Duration) {
		GinkgoHelper()
		for _, name := range holderSecrets(c.ReplicaSet(ctx)) {
			secret := readSecret(ctx, c, name)
			old := fw.Must(pki.ParseKeyPair(secret.Data)).Certificate()
			request := pki.Request{Identity: fw.Must(identity.Of(old)), CommonName: old.Subject.CommonName, Hosts: old.DNSNames, Lifetime: lifetime}
			maps.Copy(secret.Data, fw.Must(ca.Issue(at, request)).Data())
			secret.Data["ca.crt"] = ca.Trusted().PEM()
			Expect(c.Client.Update(ctx, secret)).To(Succeed())
		}
	}
	expectRecovered := func(ctx context.Context) {
		GinkgoHelper()
		Eventually(ctx, c.Healthy).Within(fw.Seconds(180)).Should(Succeed())
		awaitOnly(ctx, c, clusterCA(ctx, c))
		expectOperatorConnected(ctx, c)
		Expect(c.ReplicaSet(ctx).Status.Transactions).To(HaveField("Version", int32(2)))
		traffic.Verify(ctx)
	}

	BeforeAll(func(ctx SpecContext) {
		start(ctx, c, withEncryptedListener(newReplicaSet(c)))
		original, traffic = startupTLS(ctx, c), c.StartTraffic(ctx, "")
		fw.AwaitAcks(ctx, traffic)
		traffic.Stop(ctx)
	})

	It("recovers without a restart from certificates that expired while the operator was down", func(ctx SpecContext) {
		running := incarnations(ctx, c)
		whileOperatorIsDown(ctx, c, func() {
			reissue(ctx, clusterCA(ctx, c), time.Now(), fw.Seconds(10))
			Eventually(ctx, func() error { _, err := presented(ctx, c, original); return err }).Should(HaveOccurred())
			Eventually(ctx, c.NodePods).Should(HaveEach(HaveField("Status.ContainerStatuses", HaveEach(HaveField("Ready", false)))))
		})
		expectRecovered(ctx)
		Expect(presented(ctx, c, original)).To(HaveLen(3))
		Expect(incarnations(ctx, c)).To(Equal(running))
	}, fw.Limit(6*time.Minute))

	It("adds a broker, and deletes its Secret after a scale-down", func(ctx SpecContext) {
		editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Replicas = 4 })
		Eventually(ctx, func() (pki.Bundle, error) { return presented(ctx, c, original) }).Should(HaveLen(4))
		Eventually(ctx, c.ReplicaSet).Within(fw.Seconds(180)).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetProgressing))
		editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Replicas = 3 })
		key := c.Key(specs.NodeSecretName(c.ReplicaSet(ctx), 3))
		Eventually(ctx, func() error { return c.Client.Get(ctx, key, &corev1.Secret{}) }).Within(fw.Seconds(180)).Should(fw.BeNotFound())
		expectRecovered(ctx)
	}, fw.Limit(10*time.Minute))

	It("keeps its CAs when it is recreated on its retained volumes", func(ctx SpecContext) {
		ca, pods := clusterCA(ctx, c), c.NodePods(ctx)
		Expect(c.Client.Delete(ctx, c.ReplicaSet(ctx))).To(Succeed())
		for _, pod := range pods {
			Eventually(ctx, func() error { return c.Client.Get(ctx, c.Key(pod.Name), &corev1.Pod{}) }).Within(fw.Seconds(120)).Should(fw.BeNotFound())
		}
		Expect(c.Client.Create(ctx, withEncryptedListener(newReplicaSet(c)))).To(Succeed())
		expectRecovered(ctx)
		Expect(clusterCA(ctx, c).Chain.PEM()).To(Equal(ca.Chain.PEM()))
	}, fw.Limit(8*time.Minute))

	It("recovers its quorum from the remaining node", func(ctx SpecContext) {
		// The operator may replace the first volume before the second is lost, so the second starts the new quorum.
		pods, directory := c.NodePods(ctx), c.NodeStatus(ctx, 2).DirectoryID
		editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Paused = true }) // Otherwise it stops the first pod itself.
		Eventually(ctx, c.Healthy).Should(Succeed())
		for _, id := range []int32{1, 2} {
			Expect(c.Client.Delete(ctx, fw.Must(c.Claim(ctx, id)))).To(Succeed())
		}
		for _, id := range []int32{1, 2} {
			fw.Must(c.Local.KillProcess(pods[id].Name))
			c.DeletePod(ctx, pods[id])
		}
		editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Paused = false })
		Eventually(ctx, c.ReplicaSet).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetReady).WithReason(hwv1alpha1.ReasonVolumeLost))
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "annotate", "hwrs", fw.ReplicaSetName, hwv1alpha1.AnnotationRecoverQuorum+"="+directory))
		expectRecovered(ctx)
		Expect(c.Events(ctx, hwv1alpha1.EventQuorumRecoveryStarted)).To(HaveLen(1))
	}, fw.Limit(8*time.Minute))

	It("wakes from a hibernation in which the CA expired too", func(ctx SpecContext) {
		editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Hibernate = true })
		Eventually(ctx, c.ReplicaSet).Within(fw.Seconds(180)).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetReady).WithReason(hwv1alpha1.ReasonHibernated))
		whileOperatorIsDown(ctx, c, func() {
			then := time.Now().AddDate(-1, 0, 0)
			expired, secret := fw.Must(pki.NewAuthority(then, "expired", 24*time.Hour)), readSecret(ctx, c, specs.ClusterCASecretName(c.ReplicaSet(ctx)))
			secret.Data = expired.Data()
			Expect(c.Client.Update(ctx, secret)).To(Succeed())
			reissue(ctx, expired, then, time.Hour)
			editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) { spec.Hibernate = false })
		})
		expectRecovered(ctx)
	}, fw.Limit(8*time.Minute))
})
