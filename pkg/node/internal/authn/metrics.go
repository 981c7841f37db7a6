package authn

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/wire"
)

// Metrics counts authentications.
type Metrics struct {
	results *prometheus.CounterVec
}

// NewMetrics registers the metrics.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	m := &Metrics{results: prometheus.NewCounterVec(prometheus.CounterOpts{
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
