package kraft

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// electionCounts counts the elections of leaders that were committed since this process started, by what the leaders had
// been: whether records may be lost decides what an election is called (KAFKA-18940). What the log tells of the time
// before is not counted again at every start.
type electionCounts struct {
	startedMs int64 // ms since 1970

	mu    sync.Mutex
	kinds [len(electionKinds)]int64
}

var electionKinds = [...]metadata.ElectionKind{metadata.ElectedInSync, metadata.ElectedEligible, metadata.ElectedLastKnown, metadata.ElectedUnclean}

// follow takes the elections that a batch brought, which was appended at that time.
func (c *electionCounts) follow(elections []metadata.Election, timestampMs int64) {
	if len(elections) == 0 || timestampMs < c.startedMs {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range elections {
		c.kinds[e.Kind]++
	}
}

// electionCollector shows them, on every voter.
type electionCollector struct{ counts *electionCounts }

var descElections = prometheus.NewDesc("highwater_controller_leader_elections_total",
	"Partition leader elections committed since this voter started, by source: isr, elr (eligible leader replicas), last_known (the last known leader) or unclean. The last two can lose records.",
	[]string{"from"}, nil)

// Describe is prometheus.Collector's.
func (c electionCollector) Describe(out chan<- *prometheus.Desc) { out <- descElections }

// Collect is prometheus.Collector's.
func (c electionCollector) Collect(out chan<- prometheus.Metric) {
	c.counts.mu.Lock()
	defer c.counts.mu.Unlock()
	for _, kind := range electionKinds {
		out <- prometheus.MustNewConstMetric(descElections, prometheus.CounterValue, float64(c.counts.kinds[kind]), kind.String())
	}
}
