package metric

import "github.com/prometheus/client_golang/prometheus"

// NewCounter returns a counter without labels in the highwater namespace.
func NewCounter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Namespace: "highwater", Name: name, Help: help})
}
