package lifecycle

import "github.com/prometheus/client_golang/prometheus"

// Kafka's numbers of broker states.
const (
	brokerStarting     = 1
	brokerRecovery     = 2
	brokerRunning      = 3
	brokerPendingStop  = 6
	brokerShuttingDown = 7
)

var brokerStateDesc = prometheus.NewDesc("highwater_broker_state",
	"Broker state, with Kafka's values: 1 starting (not registered), 2 recovery (opening logs, catching up on metadata, or fenced), 3 running, 6 pending controlled shutdown, 7 shutting down.", nil, nil)

// lifecycleCollector shows how a data node stands to the controller.
type lifecycleCollector struct{ session *Session }

// Describe is prometheus.Collector's.
func (c lifecycleCollector) Describe(out chan<- *prometheus.Desc) { out <- brokerStateDesc }

// Collect is prometheus.Collector's.
func (c lifecycleCollector) Collect(out chan<- prometheus.Metric) {
	out <- prometheus.MustNewConstMetric(brokerStateDesc, prometheus.GaugeValue, c.session.kafkaState())
}

func (l *Session) kafkaState() float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.stopping:
		select {
		case <-l.released:
			return brokerShuttingDown
		default:
			return brokerPendingStop
		}
	case l.brokerEpoch < 0:
		return brokerStarting
	case !l.caughtUp || l.fenced:
		return brokerRecovery
	}
	return brokerRunning
}

// NewCollector returns the metric of the broker's state.
func NewCollector(l *Session) prometheus.Collector { return lifecycleCollector{l} }
