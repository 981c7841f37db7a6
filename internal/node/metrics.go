package node

import (
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/buildinfo"
	"github.com/highwater-io/highwater/internal/node/auth"
	"github.com/highwater-io/highwater/internal/node/coordinator"
	"github.com/highwater-io/highwater/internal/node/fdcache"
	"github.com/highwater-io/highwater/internal/node/httpapi"
	"github.com/highwater-io/highwater/internal/node/kafkaapi"
	"github.com/highwater-io/highwater/internal/node/kraft"
	"github.com/highwater-io/highwater/internal/node/lifecycle"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/meter"
	"github.com/highwater-io/highwater/internal/node/mirrors"
	"github.com/highwater-io/highwater/internal/node/queues"
	"github.com/highwater-io/highwater/internal/node/relaying"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/node/tiering"
	"github.com/highwater-io/highwater/internal/wire"
)

// nodeMetrics are what /metrics shows. Names are stable; no label grows with the number of partitions.
type nodeMetrics struct {
	registry *prometheus.Registry

	kraft        *kraft.Metrics
	replicas     *replicas.Metrics
	api          *kafkaapi.Metrics
	groups       *coordinator.Metrics
	transactions *coordinator.TransactionMetrics
	tls          *tlsMetrics
	requests     *prometheus.HistogramVec
	connections  *prometheus.GaugeVec
	closed       *prometheus.CounterVec
	clockError   prometheus.Gauge

	authentications *auth.LoginMetrics
}

func newMetrics() *nodeMetrics {
	registry := prometheus.NewRegistry()
	m := &nodeMetrics{
		registry:     registry,
		kraft:        kraft.NewMetrics(registry),
		replicas:     replicas.NewMetrics(registry),
		api:          kafkaapi.NewMetrics(registry),
		groups:       coordinator.NewMetrics(registry),
		transactions: coordinator.NewTransactionMetrics(registry),
		tls:          newTLSMetrics(registry),
		requests: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Namespace: "highwater", Name: "request_seconds", Help: "Time from a request's first byte until its response is written.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 4, 9),
		}, []string{"listener", "api"}),
		connections: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Namespace: "highwater", Name: "connections", Help: "Open connections.",
		}, []string{"listener"}),
		closed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "highwater", Name: "connections_closed_total", Help: "Closed connections, by reason.",
		}, []string{"listener", "reason"}),
		clockError: prometheus.NewGauge(prometheus.GaugeOpts{
			Namespace: "highwater", Name: "clock_error_seconds",
			Help: "How far the node's clock may be from the cluster's time: 0 within 2 s, and +Inf until another node confirms it.",
		}),
	}
	m.authentications = auth.NewLoginMetrics(registry)
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Namespace: "highwater", Name: "build_info", Help: "Always 1; the label is the version.",
		ConstLabels: prometheus.Labels{"version": buildinfo.Version},
	})
	build.Set(1)
	m.registry.MustRegister(m.requests, m.connections, m.closed, m.clockError, build, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

// listenerMetrics is wire.Metrics of one listener.
type listenerMetrics struct {
	metrics  *nodeMetrics
	listener string
}

func (l listenerMetrics) ConnectionOpened() { l.metrics.connections.WithLabelValues(l.listener).Inc() }

func (l listenerMetrics) ConnectionClosed(reason wire.CloseReason) {
	l.metrics.connections.WithLabelValues(l.listener).Dec()
	l.metrics.closed.WithLabelValues(l.listener, string(reason)).Inc()
}

func (l listenerMetrics) RequestDone(key, _ int16, _, _ int64, took time.Duration) {
	name := kmsg.NameForKey(key)
	if name == "" {
		name = strconv.Itoa(int(key))
	}
	l.metrics.requests.WithLabelValues(l.listener, name).Observe(took.Seconds())
}

// MetricDescriptions describes every metric of a node with both roles.
func MetricDescriptions() []*prometheus.Desc {
	m := newMetrics()
	m.registry.MustRegister(lifecycle.NewCollector(nil), logdir.NewCollector(nil), logdir.NewMetadataCollector(nil), memoryCollector{}, &fdcache.Cache{}, &coordinator.LagMonitor{}, &coordinator.OverdueMonitor{})
	m.registry.MustRegister(mirrors.New(mirrors.Options{}), &tiering.Service{})
	m.registry.MustRegister(tiering.NewMetrics().Collectors()...)
	m.registry.MustRegister(relaying.Describers()...)
	m.registry.MustRegister(queues.Describer(), &meter.Meter{})
	m.registry.MustRegister(slices.Concat(kraft.Describers(), replicas.Describers(), kafkaapi.Describers(), auth.Describers())...)
	out := make(chan *prometheus.Desc)
	go func() {
		m.registry.Describe(out)
		close(out)
	}()
	all := []*prometheus.Desc{httpapi.WithheldMetric}
	for d := range out {
		all = append(all, d)
	}
	return all
}
