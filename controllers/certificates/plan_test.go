package certificates

import (
	"maps"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/wire/mtls"
)

const day = 24 * time.Hour

// fixture applies plans to Secrets in memory. It has the broker 0 and the voter 1000.
type fixture struct {
	*WithT
	Input
	pods map[int32]*corev1.Pod
}

func newFixture(t *testing.T) *fixture {
	return &fixture{WithT: NewWithT(t), pods: map[int32]*corev1.Pod{}, Input: Input{
		Now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), Secrets: map[string]*corev1.Secret{}, Supplied: map[string]*corev1.Secret{},
		ReplicaSet: &resolved.ReplicaSet{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "logs", UID: "uid"},
			Spec:       hwv1alpha1.ReplicaSetSpec{ClientAccess: hwv1alpha1.ClientAccessOpen, Replicas: 1, Quorum: hwv1alpha1.QuorumSpec{Voters: 1}, TLS: &hwv1alpha1.TLSSpec{}},
		},
	}}
}

// settle applies plans until there is nothing to write, and expects a reason of CertificatesValid.
func (c *fixture) settle(reason, message string) *Report {
	var nodes []Node
	for _, node := range specs.Nodes(c.ReplicaSet) {
		nodes = append(nodes, Node{Node: node, Pod: c.pods[node.ID]})
	}
	c.Holders = Holders(c.ReplicaSet, nodes)
	plan := Next(c.Input)
	for step := 0; len(plan.Writes) > 0; step++ {
		c.Expect(step).To(BeNumerically("<", 5), "the Secrets keep changing")
		for _, w := range plan.Writes {
			w.Secret.ResourceVersion, c.Secrets[w.Secret.Name] = "1", w.Secret
		}
		plan = Next(c.Input)
	}
	_, gotReason, gotMessage := plan.Report.Condition()
	c.ExpectWithOffset(1, gotReason+": "+gotMessage).To(And(HavePrefix(reason+": "), ContainSubstring(message)))
	return plan.Report
}

func (c *fixture) startPods() {
	for _, node := range specs.Nodes(c.ReplicaSet) {
		pod, err := specs.Pod(c.ReplicaSet, node, specs.Identity{}, "image")
		c.Expect(err).NotTo(HaveOccurred())
		c.pods[node.ID] = pod
	}
}

func (c *fixture) newCA() *pki.Authority {
	ca, err := pki.NewAuthority(c.Now, "other", 1000*day)
	c.Expect(err).NotTo(HaveOccurred())
	return ca
}

// supply stores a certificate from ca, as cert-manager does.
func (c *fixture) supply(name string, ca *pki.Authority, request pki.Request) map[string][]byte {
	pair, err := ca.Issue(c.Now, request)
	c.Expect(err).NotTo(HaveOccurred())
	data := pair.Data()
	data["ca.crt"] = ca.Trusted().PEM()
	c.Supplied[name] = &corev1.Secret{Data: data}
	return data
}

func (c *fixture) file(secret, name string) []byte { return c.Secrets[secret].Data[name] }

func TestHoldersCanLoadTheirSecrets(t *testing.T) {
	c := newFixture(t)
	r := c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Expect(slices.Sorted(maps.Keys(c.Secrets))).To(ConsistOf("logs-cluster-ca", "logs-clients-ca", "logs-0-tls", "logs-1000-tls", "logs-operator-tls", "logs-viewer-tls"))
	for _, h := range c.Holders {
		store := mtls.NewStore(h.request.Identity, func() time.Time { return c.Now })
		c.Expect(store.Set(c.Secrets[h.Secret].Data)).To(BeTrue())
		c.Expect(store.Check()).To(Succeed())
		h.loaded = new(store.Status())
		state := (&planner{Input: c.Input}).stateOf(h)
		c.Expect(h.hasLoaded(state.Current, state.Trust)).To(BeTrue())
		c.Expect(h.hasLoaded(state.Current, pki.Union(state.Trust, c.newCA().Trusted()))).To(BeFalse())
	}
	for name, secret := range c.Secrets {
		_, protected := secret.Annotations["argocd.argoproj.io/sync-options"]
		c.Expect(protected).To(Equal(len(secret.OwnerReferences) == 0), "Argo CD prunes only objects without an owner: %s", name)
	}
	c.Expect(r.Bundle).To(Equal(c.file("logs-cluster-ca", "tls.crt")))
	c.Expect(slices.Sorted(maps.Keys(r.listed))).To(ConsistOf("cluster-ca", "clients-ca", "node", "operator", "viewer"))
}

func TestForeignAndCorruptSecretsAreNeverOverwritten(t *testing.T) {
	for _, name := range []string{"logs-cluster-ca", "logs-clients-ca", "logs-0-tls", "logs-viewer-tls"} {
		c := newFixture(t)
		foreign := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: c.newCA().Data()}
		c.Secrets[name] = foreign
		c.settle(hwv1alpha1.ReasonCertificateUnavailable, "Secret "+name+" does not belong to this ReplicaSet")
		c.Expect(c.Secrets[name]).To(BeIdenticalTo(foreign))
	}
	c := newFixture(t)
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Secrets["logs-cluster-ca"].Data["tls.crt"] = []byte("?")
	before := maps.Clone(c.Secrets)
	c.settle(hwv1alpha1.ReasonCertificateUnavailable, "Secret logs-cluster-ca is corrupt")
	c.Expect(c.Secrets).To(Equal(before))
}

func TestReadyMadeCertificatesReplaceIssuedOnesOnlyIfValid(t *testing.T) {
	c := newFixture(t)
	c.ReplicaSet.Spec.Listeners = &[]hwv1alpha1.Listener{{Name: "tls", Port: 9096, TLS: true}}
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	before, ca := maps.Clone(c.Secrets), c.newCA()
	c.ReplicaSet.Spec.TLS.Secrets = &hwv1alpha1.CertificateSecrets{NodePrefix: "node-", Operator: hwv1alpha1.SecretReference{Name: "op"}, Viewer: hwv1alpha1.SecretReference{Name: "view"}}
	c.settle(hwv1alpha1.ReasonCertificateUnavailable, "Secret node-1000 (spec.tls.secrets) does not exist")
	c.Expect(c.Secrets).To(Equal(before))

	for _, h := range c.Holders {
		c.supply(string(h.source.Name), ca, h.request)
	}
	c.Expect(c.settle(hwv1alpha1.ReasonCertificatesCurrent, "").Bundle).To(Equal(ca.Trusted().PEM()))
	valid, broker := c.file("logs-0-tls", "tls.crt"), c.Holders[2].request
	c.Expect(valid).To(Equal(c.Supplied["node-0"].Data["tls.crt"]))

	c.supply("node-0", c.newCA(), c.Holders[3].request)
	c.Expect(c.settle(hwv1alpha1.ReasonCertificateUnavailable, "must have highwater://shop/logs/node/0").Bundle).To(Equal(ca.Trusted().PEM()))
	narrow := broker
	narrow.Hosts = broker.Hosts[:1]
	c.supply("node-0", ca, narrow)
	c.settle(hwv1alpha1.ReasonCertificateUnavailable, "lacks the names logs-bootstrap.shop.svc")
	c.Expect(c.file("logs-0-tls", "tls.crt")).To(Equal(valid))

	c.supply("node-0", ca, broker)
	c.Now = c.Now.Add(73 * day)
	c.settle(hwv1alpha1.ReasonCertificateExpiring, "the node certificate expires at 2030-04-01T00:00:00Z")
	c.Now = c.Now.Add(18 * day)
	c.settle(hwv1alpha1.ReasonCertificateExpired, "the node certificate expired")
}

func TestListenerFilesOutlastTheirSecretsAndTheirListener(t *testing.T) {
	c := newFixture(t)
	c.ReplicaSet.Spec.Listeners = &[]hwv1alpha1.Listener{{
		Name: "own", Port: 9096, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationCertificate},
		Certificate: &hwv1alpha1.SecretReference{Name: "server"}, ClientCA: &hwv1alpha1.SecretReference{Name: "partners"},
	}}
	c.startPods()
	c.Expect(c.settle(hwv1alpha1.ReasonCertificateUnavailable, "Secret server (certificate of listener own) does not exist").unfit).To(ConsistOf("logs-0-tls"))

	issuer, partners := c.newCA(), c.newCA()
	server := c.supply("server", issuer, c.Holders[2].request)
	c.Supplied["partners"] = &corev1.Secret{Data: map[string][]byte{"ca.crt": partners.Trusted().PEM()}}
	c.Expect(string(c.settle(hwv1alpha1.ReasonCertificatesCurrent, "").Bundle)).To(ContainSubstring(string(server["ca.crt"])))
	c.Expect(string(c.file("logs-0-tls", "client_9096-clients.crt"))).To(And(
		ContainSubstring(string(partners.Trusted().PEM())), ContainSubstring(string(c.file("logs-clients-ca", "tls.crt")))))
	for _, name := range []string{"logs-1000-tls", "logs-viewer-tls", "logs-operator-tls"} {
		c.Expect(c.Secrets[name].Data).NotTo(HaveKey("client_9096.key"))
	}

	clear(c.Supplied)
	c.ReplicaSet.Spec.Replicas = 2
	c.Expect(c.settle(hwv1alpha1.ReasonCertificateUnavailable, "does not exist").unfit).To(BeEmpty())
	c.Expect(c.file("logs-1-tls", "client_9096.crt")).To(Equal(server["tls.crt"]))

	c.ReplicaSet.Spec.Listeners = nil
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Expect(c.file("logs-0-tls", "client_9096.crt")).To(Equal(server["tls.crt"]))
	c.startPods()
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Expect(slices.Sorted(maps.Keys(c.Secrets["logs-0-tls"].Data))).To(ConsistOf("ca.crt", "clients-ca.crt", "tls.crt", "tls.key"))
}

func TestThePreviousClientsCAIsTrustedUntilItIsRevoked(t *testing.T) {
	c := newFixture(t)
	c.ReplicaSet.Spec.Listeners = &[]hwv1alpha1.Listener{{Name: "tls", Port: 9096, TLS: true, Authentication: []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationCertificate}}}
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	old, created := string(c.file("logs-clients-ca", "tls.crt")), metav1.NewTime(c.Now)
	delete(c.Secrets, "logs-clients-ca")
	c.Now = c.Now.Add(time.Hour)
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Expect(string(c.file("logs-0-tls", "client_9096-clients.crt"))).To(ContainSubstring(old))

	// A listener that is being removed must follow too.
	c.startPods()
	c.ReplicaSet.Spec.Listeners, c.ReplicaSet.Spec.TLS.ClientsCA = nil, &hwv1alpha1.CertificateAuthority{RevokeAt: &created}
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Expect(c.file("logs-0-tls", "client_9096-clients.crt")).To(Equal(c.file("logs-clients-ca", "tls.crt")))
}

func TestARoutedHostThatASuppliedCertificateLacksIsReported(t *testing.T) {
	c, listeners := newFixture(t), []hwv1alpha1.Listener{{Name: "own", Port: 9096, TLS: true, Certificate: &hwv1alpha1.SecretReference{Name: "server"}}}
	c.ReplicaSet.Spec.Listeners = &listeners
	c.settle(hwv1alpha1.ReasonCertificateUnavailable, "does not exist")
	c.supply("server", c.newCA(), c.Holders[2].request)
	c.settle(hwv1alpha1.ReasonCertificatesCurrent, "")
	c.Holders[2].listenerHosts[9096] = []string{c.Holders[2].request.Hosts[0], "zero.example"}
	c.Expect(Next(c.Input).Report.MissingRouteHosts).To(BeEmpty())
	listeners[0].Type = hwv1alpha1.ListenerRoute
	c.Expect(Next(c.Input).Report.MissingRouteHosts).To(ConsistOf(RouteHost{9096, 0, "zero.example"}))
}
