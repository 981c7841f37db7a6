package controllers_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
)

// mountedCertificates returns the report of a node that has loaded its Secret, or nil if that does not exist.
func mountedCertificates(set types.NamespacedName, node ident.NodeID) *mtls.Status {
	rs, secret := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: set.Namespace, Name: set.Name}}, &corev1.Secret{}
	if api.Get(context.Background(), client.ObjectKey{Namespace: set.Namespace, Name: specs.NodeSecretName(rs, int32(node))}, secret) != nil {
		return nil
	}
	store := mtls.NewStore(identity.Identity{Scope: specs.Scope(rs), Role: identity.Node, NodeID: node}, time.Now)
	_, _ = store.Set(secret.Data) // The status has the error.
	return new(store.Status())
}

var _ = Describe("The certificates of a ReplicaSet", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })
	secret := func(ctx context.Context, name string) (*corev1.Secret, error) {
		s := &corev1.Secret{}
		return s, api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: name}, s)
	}
	small := func(tls *hwv1alpha1.TLSSpec) func(*hwv1alpha1.ReplicaSet) {
		return func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Replicas, rs.Spec.Quorum.Voters, rs.Spec.TLS = 1, 1, tls }
	}

	It("are reissued when their Secrets are deleted, and the pods are notified", core, func(ctx SpecContext) {
		rs := f.start(ctx, small(&hwv1alpha1.TLSSpec{}))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetCertificatesValid, metav1.ConditionTrue, hwv1alpha1.ReasonCertificatesCurrent)
		Expect(rs.Status.TLS.Stage).To(Equal(hwv1alpha1.TLSRequire))
		Expect(f.cluster.Targets()).To(HaveEach(HaveField("TLS", Not(BeNil()))))
		original, err := certificates.BrokerCAs(ctx, api, omission.InForce(rs))
		Expect(err).NotTo(HaveOccurred())
		replaced := f.replacedSince(ctx)

		for _, name := range []string{"logs-cluster-ca", "logs-0-tls"} {
			Expect(api.Delete(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name}})).To(Succeed())
		}
		Eventually(func(g Gomega) {
			current, err := certificates.BrokerCAs(ctx, api, omission.InForce(rs))
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(current.Has(original[0])).To(BeFalse())
			node, err := secret(ctx, "logs-0-tls")
			g.Expect(err).NotTo(HaveOccurred())
			pair, err := pki.ParseKeyPair(node.Data)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(pair.Verify(time.Now(), current)).To(Succeed())
			g.Expect(pair.Verify(time.Now(), original)).To(Succeed())
			g.Expect(f.pods(ctx)["logs-0"].Annotations).To(ContainElement(node.ResourceVersion))
		}).Should(Succeed())
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventCARotated)).To(ConsistOf(ContainSubstring("its Secret was deleted")))
		Expect(replaced()).To(BeEmpty())
	})

	It("must be valid before a running cluster restarts a pod for them", func(ctx SpecContext) {
		f.startEarlierRelease(ctx)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetSecured, metav1.ConditionFalse, hwv1alpha1.ReasonTLSDisabled)
		replaced := f.replacedSince(ctx)
		f.edit(ctx, func(s *spec) {
			own := hwv1alpha1.SecretReference{Name: "own"}
			s.TLS = &hwv1alpha1.TLSSpec{Secrets: &hwv1alpha1.CertificateSecrets{NodePrefix: "node-", Operator: own, Viewer: own}}
		})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "no pod is restarted")
		Expect(f.eventuallySet(ctx, hwv1alpha1.ReplicaSetCertificatesValid, metav1.ConditionFalse, hwv1alpha1.ReasonCertificateUnavailable).Message).
			To(MatchRegexp(`Secret own \(spec.tls.secrets.*\) does not exist`))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing)
		Expect(replaced()).To(BeEmpty())

		f.edit(ctx, func(s *spec) { s.TLS.Secrets = nil })
		Eventually(ctx, f.stages).Should(ConsistOf(hwv1alpha1.TLSOff, hwv1alpha1.TLSAccept))
	})

	It("lose their CAs together with the volumes", func(ctx SpecContext) {
		rs := f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			small(&hwv1alpha1.TLSSpec{})(rs)
			rs.Spec.Storage.Retention = ptr(hwv1alpha1.VolumesDelete)
		})
		Expect(secret(ctx, "logs-cluster-ca")).To(HaveField("OwnerReferences", BeEmpty()))
		Expect(api.Delete(ctx, rs)).To(Succeed())
		for _, name := range []string{"logs-cluster-ca", "logs-clients-ca"} {
			Eventually(func() error { _, err := secret(ctx, name); return err }).Should(MatchError(apierrors.IsNotFound, "IsNotFound"))
		}
	})

	It("have validated settings", func(ctx SpecContext) {
		create := func(edit func(*spec)) error {
			return api.Create(ctx, f.set(func(rs *hwv1alpha1.ReplicaSet) { edit(&rs.Spec) }), client.DryRunAll)
		}
		for lifetime, valid := range map[hwv1alpha1.Duration]bool{"1h": true, "1d12h": true, "3650d": true, "0h": false, "90m": false, "3650d1h": false, "1y": false} {
			err := create(func(s *spec) { s.TLS = &hwv1alpha1.TLSSpec{CertificateLifetime: &lifetime} })
			if valid {
				Expect(err).NotTo(HaveOccurred())
			} else {
				Expect(err).To(MatchError(ContainSubstring("must be between 1h and 3650d")), string(lifetime))
			}
		}
		own := hwv1alpha1.SecretReference{Name: "own"}
		Expect(create(func(s *spec) {
			s.TLS = &hwv1alpha1.TLSSpec{ClientsCA: &hwv1alpha1.CertificateAuthority{Secret: &own, Lifetime: ptr[hwv1alpha1.Duration]("9d")}}
		})).To(MatchError(ContainSubstring("set secret or lifetime")))
		Expect(create(func(s *spec) {
			s.TLS = &hwv1alpha1.TLSSpec{ClusterCA: &hwv1alpha1.CertificateAuthority{}, Secrets: &hwv1alpha1.CertificateSecrets{NodePrefix: "node-", Operator: own, Viewer: own}}
		})).To(MatchError(ContainSubstring("tls.secrets excludes")))
	})
})
