package httpapi

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/facts"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// serveTLS returns the server's address, and a channel of its failed handshakes.
func serveTLS(t *testing.T, s *Server, store *mtls.Store, required bool) (string, <-chan error) {
	return serveWith(t, s, TLS{Store: store, Required: required})
}

func serveWith(t *testing.T, s *Server, options TLS) (string, <-chan error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	failed := make(chan error, 16)
	options.Config = options.Store.HTTPConfig()
	options.OnHandshakeFailed = func(_ string, err error) { failed <- err }
	options.OnForbidden = func(string, error) {}
	s.WithTLS(options)
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() {
		if err := s.Serve(t.Context(), listener); err != nil {
			t.Error(err)
		}
	})
	return listener.Addr().String(), failed
}

func clientWith(cfg *tls.Config) *http.Client {
	return &http.Client{Transport: &http.Transport{TLSClientConfig: cfg, DisableKeepAlives: true}}
}

func TestEachRouteAdmitsOnlyItsRoles(t *testing.T) {
	everyone := []string{"plaintext", "no certificate", "node", "operator", "viewer"}
	admitted := map[string][]string{
		"GET /livez": everyone, "GET /readyz": everyone, "GET /metrics": everyone, "GET /certificates": everyone,
		"GET /facts": {"operator"}, "POST /facts/acknowledged": {"operator"}, "GET /replicas": {"operator", "viewer"},
		"GET /quorum/position": {"node"}, "GET /quorum/snapshot": {"node"}, "GET /startup": {"operator"},
		"GET /mirrors": {"operator", "viewer"}, "GET /mirrors/verify": {"operator", "viewer"}, "GET /mirrors/source": {"operator"},
		"GET /mirrors/omitted": {"operator", "viewer"},
		"GET /mirrors/acls":    {"operator", "viewer"},
		"GET /queues":          {"operator", "viewer"},
		"GET /traffic":         {"operator", "viewer"},
		"GET /tiering":         {"operator", "viewer"},
		"GET /backup/points":   {"operator", "viewer"}, "GET /backup/point": {"operator", "viewer"},
		"GET /backup/deletion": {"operator", "viewer"},
		"GET /backup/verify":   {"operator", "viewer"}, "GET /backup/offsets": {"operator"}, "POST /backup/offsets": {"operator"},
	}
	ca := mtlstest.NewCA("cluster")
	clients := map[string]*http.Client{
		"plaintext": clientWith(nil), "no certificate": clientWith(&tls.Config{RootCAs: ca.Pool()}),
		"node":     nodetest.HTTPClient(ca.Store(mtlstest.Node(2))),
		"operator": nodetest.HTTPClient(ca.Store(mtlstest.Operator)),
		"viewer":   nodetest.HTTPClient(ca.Store(mtlstest.Viewer)),
	}
	for _, required := range []bool{true, false} {
		s := newServer()
		for _, route := range nodeapi.Routes() {
			if route.Path != nodeapi.CertificatesPath {
				s.handle(route.Pattern(), func(http.ResponseWriter, *http.Request) {})
			}
		}
		address, _ := serveTLS(t, s, ca.Store(mtlstest.Node(1)), required)
		for _, route := range nodeapi.Routes() {
			for name, client := range clients {
				scheme, want := "https://", http.StatusForbidden
				if name == "plaintext" {
					scheme = "http://"
				}
				if slices.Contains(admitted[route.Pattern()], name) || !required && slices.Contains(everyone[:2], name) {
					want = http.StatusOK
				}
				req, _ := http.NewRequestWithContext(t.Context(), route.Method, scheme+address+route.Path, nil)
				resp, err := client.Do(req)
				if err != nil {
					t.Fatalf("%s, %s: %v", route.Pattern(), name, err)
				}
				resp.Body.Close()
				if resp.StatusCode != want {
					t.Errorf("%s, %s, TLS required %t: status %d, want %d", route.Pattern(), name, required, resp.StatusCode, want)
				}
			}
		}
	}
}

func TestUndeclaredRouteCannotBeServed(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("the route was added")
		}
	}()
	newServer().handle("GET /debug", nil)
}

func TestInvalidCertificateIsNotTreatedAsAnonymous(t *testing.T) {
	ca := mtlstest.NewCA("cluster")
	address, failed := serveTLS(t, NewStartup(func() error { return nil }, io.EOF), ca.Store(mtlstest.Node(1)), false)
	user := ca.Issue(mtlstest.Request{Identity: mtlstest.User("1")})
	if resp, err := clientWith(user.ClientConfig(ca)).Get("https://" + address + "/livez"); err == nil {
		resp.Body.Close()
		t.Fatalf("status %d", resp.StatusCode)
	}
	if err := <-failed; !strings.Contains(err.Error(), "role user") {
		t.Errorf("reported %v", err)
	}
}

func TestConnectionEndsWhenItsCAIsRemoved(t *testing.T) {
	ca, next := mtlstest.NewCA("cluster"), mtlstest.NewCA("next")
	store := ca.Store(mtlstest.Node(1))
	s := New(nil, nil, facts.NewStream(ident.UUID{1}, nodeapi.Defaults{}), prometheus.NewRegistry())
	address, _ := serveTLS(t, s, store, true)
	conn, err := ca.Store(mtlstest.Operator).Dial(new(net.Dialer).DialContext)(context.Background(), "tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	in := bufio.NewReader(conn)
	get := func() int {
		_, _ = io.WriteString(conn, "GET /facts HTTP/1.1\r\nHost: node\r\n\r\n") // the read reports a failure
		resp, err := http.ReadResponse(in, nil)
		if err != nil {
			return 0
		}
		defer resp.Body.Close()
		return resp.StatusCode
	}
	statuses := []int{get()}
	s.Revalidate()
	statuses = append(statuses, get())
	if _, err := store.Set(next.Issue(mtlstest.Request{Identity: mtlstest.Node(1)}).Files(next)); err != nil {
		t.Fatal(err)
	}
	statuses = append(statuses, get())
	s.Revalidate()
	if got, want := append(statuses, get()), []int{200, 200, 403, 0}; !slices.Equal(got, want) {
		t.Errorf("got the statuses %v, want %v", got, want)
	}
}
