package kraft

import (
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// controllerMetrics are about the loop of a voter's controller.
type controllerMetrics struct {
	queueSeconds, workSeconds prometheus.Histogram
}

func newControllerMetrics() controllerMetrics {
	histogram := func(name, help string) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: "highwater", Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(0.0001, 3, 11),
		})
	}
	return controllerMetrics{
		queueSeconds: histogram("controller_queue_seconds", "Time that requests and other events waited in the controller's queue."),
		workSeconds:  histogram("controller_processing_seconds", "Time the controller spent processing an event. The rate of the sum is its utilization."),
	}
}

// clusterCounts are what the committed metadata says of all partitions, carried on change by change: nothing is counted
// that was not committed, and a change costs what it changes.
type clusterCounts struct {
	mu                              sync.Mutex
	partitions, offline, imbalanced int
	underReplicated, reassigning    int
}

// follow takes the committed step from one image to the next.
func (c *clusterCounts) follow(delta *metadata.Delta, before, after *metadata.Image) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, topic := range delta.DeletedTopics() {
		for _, p := range topic.Partitions() {
			c.add(p, -1)
		}
	}
	for _, id := range delta.ChangedPartitions() {
		if p, had := before.Partition(id); had {
			c.add(p, -1)
		}
		if p, has := after.Partition(id); has {
			c.add(p, 1)
		}
	}
}

func (c *clusterCounts) add(p *metadata.Partition, n int) {
	c.partitions += n
	if p.Leader < 0 {
		c.offline += n
	} else if len(p.Replicas) > 0 && p.Leader != p.Replicas[0] {
		c.imbalanced += n
	}
	if p.UnderReplicated() {
		c.underReplicated += n
	}
	if p.Reassigning() {
		c.reassigning += n
	}
}

// controllerCollector shows what every voter knows of the cluster by what is committed, and what only the active
// controller knows: who was heard of when.
type controllerCollector struct {
	loop      *controllerLoop
	publisher *publisher
}

func controllerDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("highwater_controller_"+name, help, labels, nil)
}

var (
	descActive          = controllerDesc("active", "1 on the active controller, 0 on the other voters.")
	descQueueLength     = controllerDesc("queue_length", "Events in the controller's queue.")
	descBrokers         = controllerDesc("brokers", "Registered brokers, by state.", "state")
	descBrokerState     = controllerDesc("broker_state", "State of a registered broker, with Kafka's values: 10 fenced, 20 in controlled shutdown, 30 active.", "broker")
	descHeartbeatAge    = controllerDesc("seconds_since_heartbeat", "Time since a broker's last heartbeat. Exported only by the active controller.", "broker")
	descTopics          = controllerDesc("topics", "Topics in the cluster.")
	descPartitions      = controllerDesc("partitions", "Partitions in the cluster.")
	descOffline         = controllerDesc("offline_partitions", "Partitions in the cluster that have no leader.")
	descUnderReplicated = controllerDesc("under_replicated_partitions", "Partitions in the cluster, including offline ones, with a replica outside the ISR. Replicas being added by a reassignment are ignored.")
	descReassigning     = controllerDesc("reassigning_partitions", "Partitions in the cluster that are being reassigned.")
	descImbalance       = controllerDesc("preferred_replica_imbalance", "Partitions in the cluster whose leader is not the preferred replica.")
)

// Describe is prometheus.Collector's.
func (c controllerCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		descActive, descQueueLength, descBrokers, descBrokerState, descHeartbeatAge, descTopics, descPartitions, descOffline, descUnderReplicated,
		descReassigning, descImbalance,
	} {
		out <- d
	}
}

// Collect is prometheus.Collector's.
func (c controllerCollector) Collect(out chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, v float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, v, labels...)
	}
	active := c.loop.active.Load()
	gauge(descActive, oneIf(active))
	gauge(descQueueLength, float64(c.loop.queued()))

	image := c.publisher.image()
	states := map[string]int{"active": 0, "fenced": 0, "shutting_down": 0}
	for b := range image.Brokers() {
		state, number := "active", 30
		switch {
		case b.Fenced:
			state, number = "fenced", 10
		case b.InControlledShutdown:
			state, number = "shutting_down", 20
		}
		states[state]++
		label := strconv.Itoa(int(b.ID))
		gauge(descBrokerState, float64(number), label)
		if age, heard := c.loop.heardOf(b.ID); heard && active {
			gauge(descHeartbeatAge, age.Seconds(), label)
		}
	}
	for state, n := range states {
		gauge(descBrokers, float64(n), state)
	}
	counts := &c.publisher.counts
	counts.mu.Lock()
	defer counts.mu.Unlock()
	gauge(descTopics, float64(image.NumTopics()))
	gauge(descPartitions, float64(counts.partitions))
	gauge(descOffline, float64(counts.offline))
	gauge(descUnderReplicated, float64(counts.underReplicated))
	gauge(descReassigning, float64(counts.reassigning))
	gauge(descImbalance, float64(counts.imbalanced))
}

// queued is how many events wait.
func (c *controllerLoop) queued() int {
	c.queueMu.Lock()
	defer c.queueMu.Unlock()
	return len(c.queue)
}

// heardOf says how long ago a heartbeat of a broker came.
func (c *controllerLoop) heardOf(id ident.NodeID) (time.Duration, bool) {
	c.contactMu.Lock()
	defer c.contactMu.Unlock()
	at, heard := c.heard[id]
	return c.clock.Now().Sub(at), heard
}
