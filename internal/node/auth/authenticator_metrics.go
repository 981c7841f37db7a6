package auth

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/wire"
)

// LoginMetrics counts authentications, and describes the OIDC providers.
type LoginMetrics struct {
	results                           *prometheus.CounterVec
	providerKeys, providerUnavailable *prometheus.GaugeVec
	oldPasswords                      prometheus.Gauge
}

// NewLoginMetrics registers the metrics.
func NewLoginMetrics(registry prometheus.Registerer) *LoginMetrics {
	m := &LoginMetrics{results: prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: "highwater", Name: "authentications_total",
		Help: "Authentications and re-authentications, by result (success or failure). The mechanism is a SASL mechanism, or none for " +
			"certificates and for failures before the client selected one.",
	}, []string{"listener", "mechanism", "result"})}
	m.providerKeys = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Namespace: "highwater", Name: "oidc_keys", Help: "Keys with which the broker verifies the tokens of the listener's OIDC provider.",
	}, []string{"listener"})
	m.providerUnavailable = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Namespace: "highwater", Name: "oidc_provider_unavailable", Help: "1 if the last attempt to fetch the keys of the listener's OIDC provider failed.",
	}, []string{"listener"})
	m.oldPasswords = prometheus.NewGauge(prometheus.GaugeOpts{
		Namespace: "highwater", Name: "old_password_connections", Help: "Open connections that the end of a password rotation's overlap will close.",
	})
	registry.MustRegister(m.results, m.providerKeys, m.providerUnavailable, m.oldPasswords)
	return m
}

// ObserveOldPasswords exports the number of connections that have logged in with a previous password.
func (m *LoginMetrics) ObserveOldPasswords(connections int) { m.oldPasswords.Set(float64(connections)) }

// Observer returns the wire.ServerConfig.OnAuthentication of a listener that offers the given SASL mechanisms.
func (m *LoginMetrics) Observer(listener string, mechanisms []wire.SASLMechanism) func(mechanism string, err error) {
	const none = "none"
	// Starting at 0 lets rate() see the first failure.
	for _, mechanism := range append([]wire.SASLMechanism{{Name: none}}, mechanisms...) {
		m.results.WithLabelValues(listener, mechanism.Name, "success")
		m.results.WithLabelValues(listener, mechanism.Name, "failure")
	}
	return func(mechanism string, err error) {
		result := "success"
		if err != nil {
			result = "failure"
		}
		m.results.WithLabelValues(listener, cmp.Or(mechanism, none), result).Inc()
	}
}

// ObserveProvider exports the current state of a listener's OIDC provider.
func (m *LoginMetrics) ObserveProvider(p *Provider) {
	var keys, unavailable float64
	s := p.state.Load()
	if s.keys != nil {
		keys = float64(len(s.keys.keys))
	}
	if s.problem != nil {
		unavailable = 1
	}
	m.providerKeys.WithLabelValues(p.Listener).Set(keys)
	m.providerUnavailable.WithLabelValues(p.Listener).Set(unavailable)
}
