package replicaset

import (
	"fmt"
	"maps"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/mtls"
	"github.com/highwater-io/highwater/internal/pki"
)

const certificateDay = 24 * time.Hour

// certificateFixture applies plans to Secrets in memory. It has the broker 0 and the voter 1000.
type certificateFixture struct {
	*WithT
	certificateInput
	pods map[int32]*corev1.Pod
}

func newCertificateFixture(t *testing.T) *certificateFixture {
	return &certificateFixture{WithT: NewWithT(t), pods: map[int32]*corev1.Pod{}, certificateInput: certificateInput{
		now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), secrets: map[string]*corev1.Secret{}, supplied: map[string]*corev1.Secret{},
		rs: &hwv1alpha1.ReplicaSet{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "logs", UID: "uid"},
			Spec:       hwv1alpha1.ReplicaSetSpec{Replicas: 1, Quorum: hwv1alpha1.QuorumSpec{Voters: 1}, TLS: &hwv1alpha1.TLSSpec{}},
		},
	}}
}

// settle applies plans until there is nothing to write, and expects a reason of CertificatesValid.
func (c *certificateFixture) settle(reason, message string) *certificateReport {
	c.holders = holdersOf(&facts{rs: c.rs, nodes: specs.Nodes(c.rs), found: owned{pods: c.pods}})
	plan := planCertificates(c.certificateInput)
	for step := 0; len(plan.writes) > 0; step++ {
		c.Expect(step).To(BeNumerically("<", 5), "the Secrets keep changing")
		for _, w := range plan.writes {
			w.secret.ResourceVersion, c.secrets[w.secret.Name] = "1", w.secret
		}
		plan = planCertificates(c.certificateInput)
	}
	_, gotReason, gotMessage := plan.report.condition()
	c.ExpectWithOffset(1, gotReason+": "+gotMessage).To(And(HavePrefix(reason+": "), ContainSubstring(message)))
	return plan.report
}

func (c *certificateFixture) startPods() {
	for _, node := range specs.Nodes(c.rs) {
		pod, err := specs.Pod(c.rs, node, specs.Identity{}, "image")
		c.Expect(err).NotTo(HaveOccurred())
		c.pods[node.ID] = pod
	}
}

func (c *certificateFixture) newCA() *pki.Authority {
	ca, err := pki.NewAuthority(c.now, "other", 1000*certificateDay)
	c.Expect(err).NotTo(HaveOccurred())
	return ca
}

// supply stores a certificate from ca, as cert-manager does.
func (c *certificateFixture) supply(name string, ca *pki.Authority, request pki.Request) map[string][]byte {
	pair, err := ca.Issue(c.now, request)
	c.Expect(err).NotTo(HaveOccurred())
	data := pair.Data()
	data["ca.crt"] = ca.Trusted().PEM()
	c.supplied[name] = &corev1.Secret{Data: data}
	return data
}

func (c *certificateFixture) file(secret, name string) []byte { return c.secrets[secret].Data[name] }

func TestHoldersCanLoadTheirSecrets(t *testing.T) {
	c := newCertificateFixture(t)
	r := c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Expect(sortedIDs(c.secrets)).To(ConsistOf("logs-cluster-ca", "logs-clients-ca", "logs-0-tls", "logs-1000-tls", "logs-operator-tls", "logs-viewer-tls"))
	for _, h := range c.holders {
		store := mtls.NewStore(h.request.Identity, func() time.Time { return c.now })
		c.Expect(store.Set(c.secrets[h.secret].Data)).To(BeTrue())
		c.Expect(store.Check()).To(Succeed())
		h.loaded = new(store.Status())
		state := (&certificatePlan{certificateInput: c.certificateInput}).stateOf(h)
		c.Expect(h.hasLoaded(state.Current, state.Trust)).To(BeTrue())
		c.Expect(h.hasLoaded(state.Current, pki.Union(state.Trust, c.newCA().Trusted()))).To(BeFalse())
	}
	c.Expect(r.bundle).To(Equal(c.file("logs-cluster-ca", "tls.crt")))
	c.Expect(sortedIDs(r.listed)).To(ConsistOf("cluster-ca", "clients-ca", "node", "operator", "viewer"))
}

func TestForeignAndCorruptSecretsAreNeverOverwritten(t *testing.T) {
	for _, name := range []string{"logs-cluster-ca", "logs-clients-ca", "logs-0-tls", "logs-viewer-tls"} {
		c := newCertificateFixture(t)
		foreign := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: c.newCA().Data()}
		c.secrets[name] = foreign
		c.settle(hwv1alpha1.ReasonCertificateUnavailable, "Secret "+name+" does not belong to this ReplicaSet")
		c.Expect(c.secrets[name]).To(BeIdenticalTo(foreign))
	}
	c := newCertificateFixture(t)
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.secrets["logs-cluster-ca"].Data["tls.crt"] = []byte("?")
	before := maps.Clone(c.secrets)
	c.settle(hwv1alpha1.ReasonCertificateUnavailable, "Secret logs-cluster-ca is corrupt")
	c.Expect(c.secrets).To(Equal(before))
}

func TestReadyMadeCertificatesReplaceIssuedOnesOnlyIfValid(t *testing.T) {
	c := newCertificateFixture(t)
	c.rs.Spec.Listeners = []hwv1alpha1.Listener{{Name: "tls", Port: 9096, TLS: true}}
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	before, ca := maps.Clone(c.secrets), c.newCA()
	c.rs.Spec.TLS.Secrets = &hwv1alpha1.CertificateSecrets{NodePrefix: "node-", Operator: hwv1alpha1.SecretReference{Name: "op"}, Viewer: hwv1alpha1.SecretReference{Name: "view"}}
	c.settle(hwv1alpha1.ReasonCertificateUnavailable, "Secret node-1000 (spec.tls.secrets) does not exist")
	c.Expect(c.secrets).To(Equal(before))

	for _, h := range c.holders {
		c.supply(string(h.source.Name), ca, h.request)
	}
	c.Expect(c.settle(hwv1alpha1.ReasonCertificatesCurrent, "").bundle).To(Equal(ca.Trusted().PEM()))
	valid, broker := c.file("logs-0-tls", "tls.crt"), c.holders[2].request
	c.Expect(valid).To(Equal(c.supplied["node-0"].Data["tls.crt"]))

	c.supply("node-0", c.newCA(), c.holders[3].request)
	c.Expect(c.settle(hwv1alpha1.ReasonCertificateUnavailable, "must have highwater://shop/logs/node/0").bundle).To(Equal(ca.Trusted().PEM()))
	narrow := broker
	narrow.Hosts = broker.Hosts[:1]
	c.supply("node-0", ca, narrow)
	c.settle(hwv1alpha1.ReasonCertificateUnavailable, "lacks the names logs-bootstrap.shop.svc")
	c.Expect(c.file("logs-0-tls", "tls.crt")).To(Equal(valid))

	c.supply("node-0", ca, broker)
	c.now = c.now.Add(73 * certificateDay)
	c.settle(hwv1alpha1.ReasonCertificateExpiring, "the node certificate expires at 2030-04-01T00:00:00Z")
	c.now = c.now.Add(18 * certificateDay)
	c.settle(hwv1alpha1.ReasonCertificateExpired, "the node certificate expired")
}

func TestCertificatesAreKeptAndRenewedWhileTLSIsTurnedOff(t *testing.T) {
	c := newCertificateFixture(t)
	ca := c.newCA()
	c.supplied["ca"] = &corev1.Secret{Data: ca.Data()}
	c.rs.Spec.TLS.ClusterCA = &hwv1alpha1.CertificateAuthority{Secret: &hwv1alpha1.SecretReference{Name: "ca"}}
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.rs.Spec.TLS, c.now = nil, c.now.Add(89*certificateDay)
	c.Expect(c.settle(hwv1alpha1.ReasonCertificatesCurrent, "").bundle).To(Equal(ca.Trusted().PEM()))
}

func TestListenerFilesOutlastTheirSecretsAndTheirListener(t *testing.T) {
	c := newCertificateFixture(t)
	c.rs.Spec.Listeners = []hwv1alpha1.Listener{{
		Name: "own", Port: 9096, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationCertificate},
		Certificate: &hwv1alpha1.SecretReference{Name: "server"}, ClientCA: &hwv1alpha1.SecretReference{Name: "partners"},
	}}
	c.startPods()
	c.Expect(c.settle(hwv1alpha1.ReasonCertificateUnavailable, "Secret server (certificate of listener own) does not exist").unfit).To(ConsistOf("logs-0-tls"))

	issuer, partners := c.newCA(), c.newCA()
	server := c.supply("server", issuer, c.holders[2].request)
	c.supplied["partners"] = &corev1.Secret{Data: map[string][]byte{"ca.crt": partners.Trusted().PEM()}}
	c.Expect(string(c.settle(hwv1alpha1.ReasonCertificatesCurrent, "").bundle)).To(ContainSubstring(string(server["ca.crt"])))
	c.Expect(string(c.file("logs-0-tls", "client_9096-clients.crt"))).To(And(
		ContainSubstring(string(partners.Trusted().PEM())), ContainSubstring(string(c.file("logs-clients-ca", "tls.crt")))))
	for _, name := range []string{"logs-1000-tls", "logs-viewer-tls", "logs-operator-tls"} {
		c.Expect(c.secrets[name].Data).NotTo(HaveKey("client_9096.key"))
	}

	clear(c.supplied)
	c.rs.Spec.Replicas = 2
	c.Expect(c.settle(hwv1alpha1.ReasonCertificateUnavailable, "does not exist").unfit).To(BeEmpty())
	c.Expect(c.file("logs-1-tls", "client_9096.crt")).To(Equal(server["tls.crt"]))

	c.rs.Spec.Listeners = nil
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Expect(c.file("logs-0-tls", "client_9096.crt")).To(Equal(server["tls.crt"]))
	c.startPods()
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Expect(sortedIDs(c.secrets["logs-0-tls"].Data)).To(ConsistOf("ca.crt", "clients-ca.crt", "tls.crt", "tls.key"))
}

func TestThePreviousClientsCAIsTrustedUntilItIsRevoked(t *testing.T) {
	c := newCertificateFixture(t)
	c.rs.Spec.Listeners = []hwv1alpha1.Listener{{Name: "tls", Port: 9096, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationCertificate}}}
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	old, created := string(c.file("logs-clients-ca", "tls.crt")), metav1.NewTime(c.now)
	delete(c.secrets, "logs-clients-ca")
	c.now = c.now.Add(time.Hour)
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Expect(string(c.file("logs-0-tls", "client_9096-clients.crt"))).To(ContainSubstring(old))

	// A listener that is being removed must follow too.
	c.startPods()
	c.rs.Spec.Listeners, c.rs.Spec.TLS.ClientsCA = nil, &hwv1alpha1.CertificateAuthority{RevokeAt: &created}
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Expect(c.file("logs-0-tls", "client_9096-clients.crt")).To(Equal(c.file("logs-clients-ca", "tls.crt")))
}

func TestSecuredIsTrueOnlyWhenEveryProtectionIsInForce(t *testing.T) {
	type spec = hwv1alpha1.ReplicaSetSpec
	secure := func(s *spec) {
		s.TLS, s.Authorization = &hwv1alpha1.TLSSpec{}, &hwv1alpha1.AuthorizationSpec{}
		s.Listeners = []hwv1alpha1.Listener{{Name: "tls", Port: 9096, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationPlain}}}
	}
	none := func(s *spec) { s.TLS, s.Authorization, s.Listeners = nil, nil, nil }
	check := func(pods, wanted func(*spec), reason string) {
		c := newCertificateFixture(t)
		secure(&c.rs.Spec)
		pods(&c.rs.Spec)
		c.startPods()
		secure(&c.rs.Spec)
		wanted(&c.rs.Spec)
		conditions := report.NewConditions(hwv1alpha1.KindReplicaSet, 1, nil, metav1.Time{})
		setSecured(conditions, facts{rs: c.rs, found: owned{pods: c.pods}})
		c.Expect(conditions.Get(hwv1alpha1.ReplicaSetSecured).Reason).To(Equal(reason), fmt.Sprint(conditions.Get(hwv1alpha1.ReplicaSetSecured)))
	}
	check(secure, secure, hwv1alpha1.ReasonFullySecured)
	check(none, none, hwv1alpha1.ReasonTLSDisabled)
	for reason, weaken := range map[string]func(*spec){
		hwv1alpha1.ReasonTLSMigrating:          none,
		hwv1alpha1.ReasonPlaintextListener:     func(s *spec) { s.Listeners = append(s.Listeners, hwv1alpha1.Listener{Name: "old", Port: 9092}) },
		hwv1alpha1.ReasonAnonymousListener:     func(s *spec) { s.Listeners[0].Authentication = nil },
		hwv1alpha1.ReasonAuthorizationDisabled: func(s *spec) { s.Authorization = nil },
		hwv1alpha1.ReasonAuthorizationAuditing: func(s *spec) { s.Authorization.Mode = hwv1alpha1.AuthorizationAudit },
	} {
		check(weaken, secure, reason)
		check(secure, weaken, reason)
	}
}
