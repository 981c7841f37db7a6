package security

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net/url"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// managedCertificate is a certificate with cert-manager's defaults: an RSA key in PKCS #1, and no backdating.
type managedCertificate struct {
	certificate *x509.Certificate
	key         *rsa.PrivateKey
	issuer      *managedCertificate // nil for a root
}

func newManaged(issuer *managedCertificate, template *x509.Certificate) *managedCertificate {
	GinkgoHelper()
	m := &managedCertificate{certificate: template, key: fw.Must(rsa.GenerateKey(rand.Reader, 2048)), issuer: issuer}
	template.NotBefore, template.NotAfter, template.BasicConstraintsValid = time.Now(), time.Now().AddDate(0, 0, 90), true
	template.KeyUsage |= x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment
	if issuer == nil {
		issuer = m
	}
	m.certificate = fw.Must(x509.ParseCertificate(fw.Must(x509.CreateCertificate(rand.Reader, template, issuer.certificate, m.key.Public(), issuer.key))))
	return m
}

// newManagedCA keeps the subject of a renewed CA, as cert-manager does.
func newManagedCA(issuer *managedCertificate, name string) *managedCertificate {
	return newManaged(issuer, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, KeyUsage: x509.KeyUsageCertSign})
}

func (m *managedCertificate) data() map[string][]byte {
	chain, root := pki.Bundle{m.certificate}, m
	for root.issuer != nil {
		if root = root.issuer; root.issuer != nil {
			chain = append(chain, root.certificate)
		}
	}
	return map[string][]byte{
		"tls.crt": chain.PEM(), "ca.crt": pki.Bundle{root.certificate}.PEM(),
		"tls.key": pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(m.key)}),
	}
}

func (m *managedCertificate) authority() *pki.Authority { return fw.Must(pki.ParseAuthority(m.data())) }

var _ = Describe("Secrets in cert-manager's format, under a producer", Ordered, label, Label("supplied"), fw.NeedsLocal, func() {
	c := fw.NewCluster(fw.Setup{MaxRestartBackoff: time.Second})
	var (
		root    *managedCertificate
		traffic fw.Traffic
		running map[types.UID]int32
	)
	store := func(ctx context.Context, name string, m *managedCertificate) {
		GinkgoHelper()
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: name}, Type: corev1.SecretTypeTLS}
		fw.Must(controllerutil.CreateOrUpdate(ctx, c.Client, secret, func() error { secret.Data = m.data(); return nil }))
	}
	// reread saves the wait for the operator's next periodic read.
	reread := func(ctx context.Context) {
		GinkgoHelper()
		fw.Must(c.Kubectl(ctx, "-n", c.Namespace, "annotate", "--overwrite", "hwrs", fw.ReplicaSetName, fmt.Sprint("example.com/reread=", time.Now().UnixNano())))
	}
	leaf := func(ca *managedCertificate, path string, hosts ...string) *managedCertificate {
		return newManaged(ca, &x509.Certificate{
			URIs: []*url.URL{{Scheme: "highwater", Host: c.Namespace, Path: "/logs/" + path}}, DNSNames: hosts,
			ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		})
	}
	node := func(ca *managedCertificate, id int) *managedCertificate {
		return leaf(ca, fmt.Sprint("node/", id), fmt.Sprintf("logs-%d.logs-nodes.%s.svc", id, c.Namespace), "logs-bootstrap."+c.Namespace+".svc")
	}
	storeAll := func(ctx context.Context, ca *managedCertificate) {
		store(ctx, "operator", leaf(ca, "operator"))
		store(ctx, "viewer", leaf(ca, "viewer"))
		for id := range 3 {
			store(ctx, fmt.Sprint("node-", id), node(ca, id))
		}
	}
	awaitPresented := func(ctx context.Context, m *managedCertificate) {
		GinkgoHelper()
		Eventually(ctx, func() (pki.Bundle, error) { return presented(ctx, c, startupTLS(ctx, c)) }).Within(fw.Seconds(90)).
			Should(ContainElement(HaveField("Raw", m.certificate.Raw)))
	}

	It("start a cluster once they exist", func(ctx SpecContext) {
		rs := withEncryptedListener(newReplicaSet(c))
		rs.Spec.TLS.Secrets = &hwv1alpha1.CertificateSecrets{
			NodePrefix: "node-", Operator: hwv1alpha1.SecretReference{Name: "operator"}, Viewer: hwv1alpha1.SecretReference{Name: "viewer"},
		}
		Expect(c.Client.Create(ctx, rs)).To(Succeed())
		Eventually(ctx, c.ReplicaSet).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetReady).WithReason(hwv1alpha1.ReasonCertificateUnavailable))
		root = newManagedCA(nil, "root")
		storeAll(ctx, root)
		Expect(c.Client.Create(ctx, highwatertest.NewPartition(rs, fw.Topic, 3))).To(Succeed())
		Eventually(ctx, c.Healthy).Within(fw.Seconds(180)).Should(Succeed())
		awaitOnly(ctx, c, root.authority())
		running = incarnations(ctx, c)
	}, fw.Limit(6*time.Minute))

	Context("in a running cluster", func() {
		BeforeAll(func(ctx SpecContext) { traffic = c.StartTraffic(ctx, "") })
		JustAfterEach(func(ctx SpecContext) {
			expectOperatorConnected(ctx, c)
			fw.AwaitAcks(ctx, traffic)
			traffic.Verify(ctx)
			Expect(incarnations(ctx, c)).To(Equal(running), "no node restarts")
			Expect(c.Events(ctx, hwv1alpha1.EventISRShrunk)).To(BeEmpty())
		})

		It("reach the nodes when they are renewed, unless they are invalid", func(ctx SpecContext) {
			renewed := node(root, 0)
			store(ctx, "node-0", renewed)
			awaitPresented(ctx, renewed)
			store(ctx, "node-0", node(root, 1))
			reread(ctx)
			awaitCertificates(ctx, c, metav1.ConditionFalse, hwv1alpha1.ReasonCertificateUnavailable)
			Expect(readSecret(ctx, c, "logs-0-tls").Data["tls.crt"]).To(Equal(renewed.data()["tls.crt"]))
		}, fw.Limit(4*time.Minute))

		It("can change to another CA one at a time", func(ctx SpecContext) {
			root = newManagedCA(nil, "root")
			first := node(root, 0)
			store(ctx, "node-0", first)
			awaitPresented(ctx, first)
			storeAll(ctx, root)
			reread(ctx)
			awaitOnly(ctx, c, root.authority())
		}, fw.Limit(4*time.Minute))

		It("can be replaced by an intermediate CA, which is renewed", func(ctx SpecContext) {
			original := startupTLS(ctx, c)
			for range 2 {
				intermediate := newManagedCA(root, "intermediate")
				store(ctx, "issuer", intermediate)
				editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) {
					spec.TLS = &hwv1alpha1.TLSSpec{ClusterCA: &hwv1alpha1.CertificateAuthority{Secret: &hwv1alpha1.SecretReference{Name: "issuer"}}}
				})
				reread(ctx)
				awaitOnly(ctx, c, intermediate.authority())
				Expect(presented(ctx, c, original)).To(HaveLen(3))
			}
		}, fw.Limit(4*time.Minute))

		It("can provide a listener's certificate", func(ctx SpecContext) {
			server := newManaged(newManagedCA(nil, "public"), &x509.Certificate{DNSNames: []string{"*.logs-nodes." + c.Namespace + ".svc", "logs-bootstrap." + c.Namespace + ".svc"}})
			store(ctx, "server", server)
			editReplicaSet(ctx, c, func(spec *hwv1alpha1.ReplicaSetSpec) {
				spec.DeclaredListeners()[1].Certificate = &hwv1alpha1.SecretReference{Name: "server"}
			})
			awaitPresented(ctx, server)
		}, fw.Limit(4*time.Minute))
	})
})
