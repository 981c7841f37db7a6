package listeners

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/testkit/testaddr"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// webServer has a certificate for 127.0.0.1, but not for localhost, and accepts optional client certificates.
func webServer(t *testing.T) *httptest.Server {
	t.Helper()
	web := httptest.NewUnstartedServer(http.NotFoundHandler())
	web.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	web.StartTLS()
	t.Cleanup(web.Close)
	return web
}

// broker requires a client certificate if it has CAs.
func broker(t *testing.T, cas pki.Bundle) string {
	t.Helper()
	g := NewWithT(t)
	config := &tls.Config{Certificates: webServer(t).TLS.Certificates, ClientCAs: x509.NewCertPool()}
	for _, ca := range cas {
		config.ClientAuth = tls.RequireAndVerifyClientCert
		config.ClientCAs.AddCert(ca)
	}
	server, err := wire.NewServer(wire.ServerConfig{
		Listener: wire.External, Handler: wire.HandlerFunc(func(*wire.Request) { t.Error("a probe may only send ApiVersions") }),
		TLS:              config,
		OnAuthentication: func(_ string, err error) { t.Errorf("a probe counted as an authentication: %v", err) },
	})
	g.Expect(err).NotTo(HaveOccurred())
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	g.Expect(err).NotTo(HaveOccurred())
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { server.Close() })
	return listener.Addr().String()
}

func TestOnlyABrokerWithTheHostInItsCertificateCountsAsReached(t *testing.T) {
	g, web := NewWithT(t), webServer(t).Listener.Addr().String()
	ca, err := pki.NewAuthority(time.Now(), "clients", time.Hour)
	g.Expect(err).NotTo(HaveOccurred())
	cas := ca.Trusted()
	g.Expect(connect(t.Context(), broker(t, nil), false, cas)).To(BeEmpty())
	g.Expect(connect(t.Context(), broker(t, cas), true, cas)).To(BeEmpty())
	g.Expect(connect(t.Context(), broker(t, cas), true, nil)).To(BeEmpty(), "the clients CA is unreadable")
	_, err = tlsConfig("a", false, cas).GetClientCertificate(&tls.CertificateRequestInfo{AcceptableCAs: [][]byte{cas[0].RawSubject}})
	g.Expect(err).NotTo(HaveOccurred(), "the clients of other listeners have no certificate, so the check must continue without one")
	g.Expect(connect(t.Context(), strings.Replace(web, "127.0.0.1", "localhost", 1), true, cas)).To(ContainSubstring("for other hosts"))
	g.Expect(connect(t.Context(), web, true, cas)).To(HavePrefix("no broker responds"))
	g.Expect(connect(t.Context(), testaddr.Free(t), true, cas)).To(ContainSubstring("refused"))
	g.Expect(connect(t.Context(), ":443", true, cas)).To(ContainSubstring("does not resolve"))
}

func TestAFurtherIPAddressMayBeDownButMustNotHaveAnotherServer(t *testing.T) {
	g := NewWithT(t)
	_, port, _ := net.SplitHostPort(broker(t, nil))
	both := func() error {
		return connectAll(t.Context(), []string{"127.0.0.1", "::1"}, port, tlsConfig("example.com", false, nil))
	}
	g.Expect(both()).To(Succeed())
	listener, err := net.Listen("tcp", net.JoinHostPort("::1", port))
	if err != nil {
		t.Skipf("NOT RUN: no IPv6 loopback: %v", err)
	}
	web := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.NotFoundHandler(), ReadHeaderTimeout: time.Minute}}
	web.StartTLS()
	defer web.Close()
	g.Expect(both()).NotTo(Succeed())
}

func TestAProblemStartsAndEndsWith2EqualResults(t *testing.T) {
	// Each letter is a round in which broker 0 works (w), fails (f) or is not ready (-).
	for _, c := range []struct{ rounds, stored, want string }{
		{"wwf", "", ""},
		{"fwfw", "", ""},
		{"ff", "", "at 1 of 2 addresses, such as zero: down"},
		{"ffwfw", "", "such as zero"},
		{"ff--", "", "such as zero"},
		{"ffww", "stored", ""},
		{"", "stored", "stored"},
		{"f", "stored", "stored"},
		{"w", "stored", "stored"},
		{"--", "stored", ""},
	} {
		var memory ProbeMemory
		var round []probe
		for _, letter := range c.rounds {
			round = []probe{{probedEndpoint{9097, specs.Bootstrap}, "all", "", false}}
			if cause, ready := map[rune]string{'w': "", 'f': "down"}[letter]; ready {
				round = append(round, probe{probedEndpoint{9097, 0}, "zero", cause, false})
			}
			memory.record(round)
		}
		got := memory.judge(hwv1alpha1.ListenerStatus{Port: 9097, ConnectionProblem: c.stored}, []int32{0}, round)
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("after %q: got %q, want %q", c.rounds, got, c.want)
		}
	}
}

func TestRoundsCoverTheReadyBrokersOfPublishedRoutes(t *testing.T) {
	g, up, down := NewWithT(t), broker(t, nil), testaddr.Free(t)
	snap := observed.Snapshot{RS: &resolved.ReplicaSet{}, Pods: map[int32]*corev1.Pod{}, Now: time.Unix(1, 0)}
	for id, address := range []string{up, down, nodeapi.AddressPending, testaddr.Free(t)} {
		snap.Nodes = append(snap.Nodes, specs.Node{ID: int32(id), Role: hwv1alpha1.RoleData})
		snap.Pods[int32(id)] = &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{specs.AdvertisedAnnotation(9097): address}},
			Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
		}
	}
	snap.Pods[3].Status.Conditions = nil
	snap.RS.Status.Listeners = []hwv1alpha1.ListenerStatus{
		{Port: 9097, Type: hwv1alpha1.ListenerRoute, Bootstrap: up},
		{Port: 9098, Type: hwv1alpha1.ListenerRoute},
		{Port: 9099, Type: hwv1alpha1.ListenerClusterIP, Bootstrap: down},
	}
	var memory ProbeMemory
	advance := func() ProbeProblems { return AdvanceProbes(t.Context(), &memory, snap, nil) }
	g.Eventually(func() int { advance(); return len(memory.latest) }, time.Minute).Should(Equal(3))
	g.Expect(advance()).To(Equal(ProbeProblems{9097: ""}))
	g.Expect(memory.running).To(BeNil(), "the next round is not due")
	snap.Now = snap.Now.Add(interval)
	g.Eventually(advance, time.Minute).Should(HaveKeyWithValue(int32(9097), ContainSubstring("1 of 5 addresses, such as "+down)))
}
