package httpapi

import (
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire/mtls/mtlstest"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestOnlyTheViewerReadsNamesFromPublicRoutesWhileACLsAreEnforced(t *testing.T) {
	registry := prometheus.NewRegistry()
	for _, label := range []string{"topic", "group", "listener"} {
		value := map[bool]string{true: "CLIENT_9096", false: "payroll"}[label == "listener"]
		registry.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: "by_" + label, ConstLabels: prometheus.Labels{label: value}}))
	}
	offline := func() error {
		return &logdir.Failure{Dir: "data", Reason: nodeapi.DiskFull, Err: errors.New("write data/payroll-0/0.log: no space left")}
	}
	ca := mtlstest.NewCA("cluster")
	for _, enforced := range []bool{true, false} {
		address, _ := serveWith(t, New(offline, offline, nil, registry), TLS{Store: ca.Store(mtlstest.Node(1)), Required: true, HidesNames: enforced})
		for name, c := range map[string]struct {
			scheme  string
			client  *http.Client
			trusted bool
		}{
			"plaintext":      {"http://", clientWith(nil), false},
			"no certificate": {"https://", clientWith(&tls.Config{RootCAs: ca.Pool()}), false},
			"viewer":         {"https://", nodetest.HTTPClient(ca.Store(mtlstest.Viewer)), true},
			"operator":       {"https://", nodetest.HTTPClient(ca.Store(mtlstest.Operator)), true},
		} {
			for path, public := range map[string]string{"/metrics": "CLIENT_9096", "/readyz": nodeapi.DiskFull} {
				request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, c.scheme+address+path, nil)
				response, err := c.client.Do(request)
				if err != nil {
					t.Fatal(err)
				}
				raw, _ := io.ReadAll(response.Body)
				response.Body.Close()
				body, hidden := string(raw), enforced && !c.trusted
				if !strings.Contains(body, public) || strings.Contains(body, "payroll") == hidden ||
					strings.Contains(body, "highwater_metrics_withheld 1") != (hidden && path == "/metrics") {
					t.Errorf("%s, %s, enforced %t:\n%s", path, name, enforced, body)
				}
			}
		}
	}
}
