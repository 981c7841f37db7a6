package routeprobe

import (
	"crypto/tls"
	"fmt"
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
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/internal/testkit/testaddr"
	"github.com/highwater-io/highwater/pkg/wire"
)

// webServer has a certificate for 127.0.0.1, but not for localhost.
func webServer(t *testing.T) *httptest.Server {
	t.Helper()
	web := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(web.Close)
	return web
}

func broker(t *testing.T, auth tls.ClientAuthType) string {
	t.Helper()
	g := NewWithT(t)
	server, err := wire.NewServer(wire.ServerConfig{
		Listener: wire.External, Handler: wire.HandlerFunc(func(*wire.Request) { t.Error("a probe may only send ApiVersions") }),
		TLS: &tls.Config{Certificates: webServer(t).TLS.Certificates, ClientAuth: auth},
	})
	g.Expect(err).NotTo(HaveOccurred())
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	g.Expect(err).NotTo(HaveOccurred())
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { server.Close() })
	return listener.Addr().String()
}

func TestOnlyABrokerWithTheHostInItsCertificateCountsAsReached(t *testing.T) {
	g, open := NewWithT(t), broker(t, tls.NoClientCert)
	g.Expect(connect(t.Context(), open)).To(BeEmpty())
	g.Expect(connect(t.Context(), broker(t, tls.RequireAnyClientCert))).To(BeEmpty())
	g.Expect(connect(t.Context(), strings.Replace(open, "127.0.0.1", "localhost", 1))).To(ContainSubstring("for other hosts"))
	g.Expect(connect(t.Context(), webServer(t).Listener.Addr().String())).To(HavePrefix("no broker responds"))
	g.Expect(connect(t.Context(), testaddr.Free(t))).To(ContainSubstring("refused"))
	g.Expect(causeOf(fmt.Errorf("connect: %w", &net.DNSError{IsTimeout: true}))).To(ContainSubstring("does not resolve"))
}

func TestAProblemNeeds2FailuresAndEndsWhenAllAddressesWork(t *testing.T) {
	works, fails := causes{"a": "", "b": ""}, causes{"a": "", "b": "down"}
	for name, c := range map[string]struct {
		memory       Memory
		stored, want string
	}{
		"1 failure":           {Memory{previous: works, latest: fails}, "", ""},
		"2 failures":          {Memory{previous: fails, latest: fails}, "", "the operator reaches no broker at 1 of 2 addresses, such as b: down"},
		"repaired":            {Memory{previous: fails, latest: works}, "stored", ""},
		"restarted":           {Memory{}, "stored", "stored"},
		"restarted, failing":  {Memory{latest: fails}, "stored", "stored"},
		"address not yet met": {Memory{latest: causes{"a": ""}}, "stored", "stored"},
	} {
		NewWithT(t).Expect(c.memory.judge([]string{"a", "b"}, c.stored)).To(Equal(c.want), name)
	}
}

func TestRoundsCoverTheReadyBrokersOfPublishedRoutes(t *testing.T) {
	g, up, down := NewWithT(t), broker(t, tls.NoClientCert), testaddr.Free(t)
	snap := observed.Snapshot{RS: &hwv1alpha1.ReplicaSet{}, Pods: map[int32]*corev1.Pod{}, Now: time.Unix(1, 0)}
	for id, address := range []string{up, down, nodeapi.AddressPending, testaddr.Free(t)} {
		snap.Nodes = append(snap.Nodes, specs.Node{ID: int32(id), Role: hwv1alpha1.RoleData})
		snap.Pods[int32(id)] = &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{specs.AdvertisedAnnotation(9097): address}},
			Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
		}
	}
	snap.Pods[3].Status.Conditions = nil
	g.Expect(targets(snap, hwv1alpha1.ListenerStatus{Port: 9097, Type: hwv1alpha1.ListenerRoute})).To(BeEmpty())
	g.Expect(targets(snap, hwv1alpha1.ListenerStatus{Port: 9097, Type: hwv1alpha1.ListenerClusterIP, Bootstrap: up})).To(BeEmpty())

	snap.RS.Status.Listeners = []hwv1alpha1.ListenerStatus{{Port: 9097, Type: hwv1alpha1.ListenerRoute, Bootstrap: up}}
	var memory Memory
	advance := func() Problems { return Advance(t.Context(), &findings.Log{}, &memory, snap) }
	g.Eventually(func() causes { advance(); return memory.latest }, time.Minute).Should(HaveLen(2))
	g.Expect(advance()).To(HaveKeyWithValue(int32(9097), ""))
	g.Expect(memory.running).To(BeNil(), "the next round is not due")
	snap.Now = snap.Now.Add(interval)
	g.Eventually(advance, time.Minute).Should(HaveKeyWithValue(int32(9097), ContainSubstring("1 of 3 addresses, such as "+down)))
}
