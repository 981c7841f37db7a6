package node

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/wire/mtls"
)

// The reasons of highwater_peer_rejections_total.
const (
	rejectedHandshake = "handshake"
	rejectedRequest   = "forbidden"
)

var certificateExpiry = prometheus.NewDesc("highwater_certificate_expiry_timestamp_seconds",
	"Expiry of the loaded certificates as a Unix time, by use: node, ca, and for a client listener also listener and client_ca. "+
		"For a bundle of CAs it is the latest expiry. The value for node is 0 while no certificate is loaded.",
	[]string{"use", "listener"}, nil)

// tlsMetrics is the collector of certificateExpiry, and holds the counters of nodeTLS.
type tlsMetrics struct {
	store                        *mtls.Store // nil without Security.TLSDir
	reloadFailures, dialFailures prometheus.Counter
	rejections                   *prometheus.CounterVec
}

func newTLSMetrics(registry prometheus.Registerer) *tlsMetrics {
	m := &tlsMetrics{
		reloadFailures: prometheus.NewCounter(prometheus.CounterOpts{
			Namespace: "highwater", Name: "certificate_reload_failures_total",
			Help: "Failed attempts to load the files in --tls-dir. The node tries every second and keeps its previous certificates.",
		}),
		dialFailures: prometheus.NewCounter(prometheus.CounterOpts{
			Namespace: "highwater", Name: "peer_dial_handshake_failures_total",
			Help: "Failed TLS handshakes on connections that this node opened to other nodes.",
		}),
		rejections: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "highwater", Name: "peer_rejections_total",
			Help: "Requests that the sender's certificate does not permit (forbidden), and failed TLS handshakes on the HTTP listener (handshake).",
		}, []string{"listener", "reason"}),
	}
	registry.MustRegister(m, m.reloadFailures, m.dialFailures, m.rejections)
	return m
}

func (m *tlsMetrics) Describe(out chan<- *prometheus.Desc) { out <- certificateExpiry }

func (m *tlsMetrics) Collect(out chan<- prometheus.Metric) {
	if m.store == nil {
		return
	}
	status := m.store.Status()
	if status.Certificate == nil {
		out <- prometheus.MustNewConstMetric(certificateExpiry, prometheus.GaugeValue, 0, "node", "")
		return
	}
	// A bundle keeps its old CA during a rotation, which is no reason for an alert.
	latest := func(use, listener string, certificates ...mtls.CertificateStatus) {
		last := slices.MaxFunc(certificates, func(a, b mtls.CertificateStatus) int { return a.NotAfter.Compare(b.NotAfter) })
		out <- prometheus.MustNewConstMetric(certificateExpiry, prometheus.GaugeValue, float64(last.NotAfter.Unix()), use, listener)
	}
	latest("node", "", *status.Certificate)
	latest("ca", "", status.CAs...)
	for name, listener := range status.Listeners {
		if listener.Certificate != nil {
			latest("listener", name, *listener.Certificate)
		}
		if len(listener.ClientCAs) > 0 {
			latest("client_ca", name, listener.ClientCAs...)
		}
	}
}
