package auth

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func newDenialCounter(waived bool) *prometheus.CounterVec {
	counter := prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: "highwater", Name: "authorization_denials_total",
		Help: "Operations that ACLs did not allow. In the mode audit they were served anyway. Entries omitted from listings are not counted.",
	}, []string{"mode", "resource_type"})
	// rate() misses the first increase of a series that did not exist before.
	for _, kind := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeCluster} {
		counter.WithLabelValues(mode(waived), kind.String())
	}
	return counter
}

func mode(waived bool) string {
	if waived {
		return "audit"
	}
	return "enforce"
}

// Collectors returns the authorizer's metrics.
func (a *Authorizer) Collectors() []prometheus.Collector {
	return []prometheus.Collector{a.denials, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Namespace: "highwater", Name: "acls", Help: "ACLs in this node's metadata, including login grants. Only exported while authorization is on.",
	}, func() float64 {
		count, _ := a.committed().ACLSize()
		return float64(count)
	})}
}

// Describers returns collectors that can only describe the metrics.
func Describers() []prometheus.Collector { return NewAuthorizer(AuthorizerOptions{}).Collectors() }
