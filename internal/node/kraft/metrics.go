package kraft

import "github.com/prometheus/client_golang/prometheus"

// Metrics are the package's counters and histograms.
type Metrics struct {
	controller controllerMetrics
	turns      turnMetrics
	snapshots  snapshotMetrics
	quorum     quorumMetrics
	apply      applyMetrics
}

// NewMetrics creates and registers the metrics.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	m := &Metrics{controller: newControllerMetrics(), turns: newTurnMetrics(), snapshots: newSnapshotMetrics(), quorum: newQuorumMetrics(), apply: newApplyMetrics()}
	registry.MustRegister(m.turns.all, m.apply.all, m.quorum.commitSeconds, m.quorum.electionSeconds, m.controller.queueSeconds, m.controller.workSeconds)
	registry.MustRegister(m.snapshots.collectors()...)
	return m
}

// Collectors returns the metrics that are read from the member's state at each scrape.
func (m *Member) Collectors() []prometheus.Collector {
	all := []prometheus.Collector{quorumCollector{m.quorum, m.publisher}}
	if m.controller != nil {
		all = append(all, controllerCollector{m.controller, m.publisher}, electionCollector{&m.publisher.elected})
	}
	return all
}

// Describers returns the collectors of a voter in a form that supports only Describe.
func Describers() []prometheus.Collector {
	return []prometheus.Collector{quorumCollector{}, controllerCollector{}, electionCollector{}}
}
