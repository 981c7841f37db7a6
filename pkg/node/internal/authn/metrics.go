package authn

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/wire"
)

// Metrics counts authentications.
type Metrics struct {
	results  *prometheus.CounterVec
	registry prometheus.Registerer
}

// NewMetrics registers the metrics.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	m := &Metrics{registry: registry, results: prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: "highwater", Name: "authentications_total",
		Help: "Authentications and re-authentications, by result (success or failure). The mechanism is a SASL mechanism, or none for " +
			"certificates and for failures before the client selected one.",
	}, []string{"listener", "mechanism", "result"})}
	registry.MustRegister(m.results)
	return m
}

// Observer returns the wire.ServerConfig.OnAuthentication of a listener that offers the given SASL mechanisms.
func (m *Metrics) Observer(listener string, mechanisms []wire.SASLMechanism) func(mechanism string, err error) {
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

// AddProvider exports the state of a listener's OIDC provider.
func (m *Metrics) AddProvider(p *Provider) {
	gauge := func(name, help string, value func(*providerState) int) {
		m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Namespace: "highwater", Name: name, Help: help, ConstLabels: prometheus.Labels{"listener": p.Listener},
		}, func() float64 { return float64(value(p.state.Load())) }))
	}
	gauge("oidc_provider_unavailable", "1 if the last attempt to fetch the keys of the listener's OIDC provider failed.", func(s *providerState) int {
		if s.problem != nil {
			return 1
		}
		return 0
	})
	gauge("oidc_keys", "Keys with which the broker verifies the tokens of the listener's OIDC provider.", func(s *providerState) int {
		if s.keys == nil {
			return 0
		}
		return len(s.keys.keys)
	})
}
