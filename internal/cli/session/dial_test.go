package session

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

func replicaSet(name string) *resolved.ReplicaSet {
	return &resolved.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: name}, Spec: hwv1alpha1.ReplicaSetSpec{ClientAccess: hwv1alpha1.ClientAccessOpen}}
}

func TestOnlyNodeAddressesMapToPods(t *testing.T) {
	for address, want := range map[string]string{
		"logs-0.logs-nodes.kafka.svc:9092":    "logs-0",
		"logs-1002.logs-nodes.kafka.svc:9093": "logs-1002",
		"logs-0.logs-nodes.kafka.svc:22":      "",
		"logs-0.logs-nodes.kafka.svc":         "",
		"logs-0.logs-nodes.other.svc:9092":    "",
		"logs-00.logs-nodes.kafka.svc:9092":   "",
		"logs--1.logs-nodes.kafka.svc:9092":   "",
		"other-0.logs-nodes.kafka.svc:9092":   "",
		"0.logs-nodes.kafka.svc:9092":         "",
		"":                                    "",
	} {
		if pod, _, found := podOf(replicaSet("logs"), address); pod != want || found != (want != "") {
			t.Errorf("podOf(%q) = %q, %t; want %q", address, pod, found, want)
		}
	}
}

type localAt string

func (l localAt) PodAddress(context.Context, string, string, string) (string, error) {
	return string(l), nil
}

func (l localAt) ServiceAddresses(context.Context, string, string, string) ([]string, error) {
	return []string{string(l)}, nil
}

func TestLoopbackIsDialedOnlyForALocalCluster(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	own := listener.Addr().String()

	remote := &Cluster{names: replicaSet("logs")}
	if _, err := remote.DialContext(t.Context(), "tcp", own); err == nil || !strings.Contains(err.Error(), "not the address of a node") {
		t.Errorf("remote cluster: %v, want a rejection", err)
	}
	local := &Cluster{names: replicaSet("logs"), local: localAt(own)}
	for _, address := range []string{own, local.Address(0, specs.PortInternal)} {
		conn, err := local.DialContext(t.Context(), "tcp", address)
		if err != nil {
			t.Fatalf("local cluster, %s: %v", address, err)
		}
		conn.Close()
	}
}

func forwardingCluster(t *testing.T, serve func(data, failures httpstream.Stream)) *Cluster {
	return &Cluster{names: replicaSet("logs"), config: forwardingServer(t, "kafka", "9092", serve)}
}

// forwardingServer is an API server without WebSockets whose pod logs-0 runs serve. logs-1 is forbidden.
func forwardingServer(t *testing.T, namespace, wantPort string, serve func(data, failures httpstream.Stream)) *rest.Config {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "logs-1") {
			http.Error(w, "", http.StatusForbidden)
			return
		} else if r.URL.Path != "/prefix/api/v1/namespaces/"+namespace+"/pods/logs-0/portforward" {
			http.Error(w, `{"apiVersion": "v1", "kind": "Status", "message": "no such pod", "code": 404}`, http.StatusNotFound)
			return
		}
		if _, err := httpstream.Handshake(r, w, []string{portforward.PortForwardProtocolV1Name}); err != nil {
			return
		}
		streams := make(chan httpstream.Stream, 2)
		replies := make(chan (<-chan struct{}), 2)
		tunnel := spdy.NewResponseUpgrader().UpgradeResponse(w, r, func(s httpstream.Stream, replySent <-chan struct{}) error {
			streams <- s
			replies <- replySent
			return nil
		})
		defer tunnel.Close()
		failures, data := <-streams, <-streams
		<-<-replies
		<-<-replies
		if port := data.Headers().Get(corev1.PortHeader); port != wantPort {
			t.Errorf("forwarded to port %s, want %s", port, wantPort)
		}
		serve(data, failures)
		data.Close()
		failures.Close()
		<-tunnel.CloseChan()
	}))
	t.Cleanup(server.Close)
	return &rest.Config{Host: server.URL + "/prefix"}
}

func dialBroker(t *testing.T, c *Cluster) net.Conn {
	conn, err := c.DialContext(t.Context(), "tcp", c.Address(0, specs.PortExternal))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func TestForwardedConnectionCarriesDataAndHonoursDeadlines(t *testing.T) {
	message := strings.Repeat("0123456789", 20_000)
	conn := dialBroker(t, forwardingCluster(t, func(data, _ httpstream.Stream) { _, _ = io.CopyN(data, data, int64(len(message))) }))

	_ = conn.SetReadDeadline(time.Unix(1, 0))
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read after the deadline: %v", err)
	}
	_ = conn.SetReadDeadline(time.Time{})
	go func() { _, _ = io.WriteString(conn, message) }()
	if echo, err := io.ReadAll(conn); err != nil || string(echo) != message {
		t.Errorf("received %d of %d bytes: %v", len(echo), len(message), err)
	}
}

func TestForwardedConnectionEndsWithTheKubeletsError(t *testing.T) {
	conn := dialBroker(t, forwardingCluster(t, func(_, failures httpstream.Stream) { _, _ = io.WriteString(failures, "connection refused") }))
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) || !strings.Contains(err.Error(), "connection refused") {
		t.Errorf("read: %v", err)
	}
	if _, err := conn.Write([]byte{0}); !errors.Is(err, net.ErrClosed) {
		t.Errorf("write: %v, want an error after which Kafka clients reconnect", err)
	}
}

func TestRejectedForwardingIsExplained(t *testing.T) {
	c := forwardingCluster(t, nil)
	if _, err := c.DialContext(t.Context(), "tcp", c.Address(1, specs.PortExternal)); !errors.Is(err, ErrForbidden) {
		t.Errorf("got %v, want ErrForbidden", err)
	}
	if _, err := c.DialContext(t.Context(), "tcp", c.Address(2, specs.PortExternal)); err == nil || err.Error() != "no such pod" {
		t.Errorf("got %v, want the API server's message", err)
	}
}
