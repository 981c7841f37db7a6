package replicas

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// scrapePatience is how long a scrape waits for the replicas. Prometheus aborts the whole scrape after 10 s.
const scrapePatience = 2 * time.Second

// boundedCollector wraps collectors that take each replica's mutex, which a write to a slow disk can hold. If they take
// too long, it returns their previous result, so that a node still has metrics when its disk is the problem.
type boundedCollector struct {
	of []prometheus.Collector

	mu      sync.Mutex
	last    []prometheus.Metric
	running chan struct{} // closed when the collection in progress ends; nil without one
}

func bounded(of ...prometheus.Collector) *boundedCollector { return &boundedCollector{of: of} }

// Describe implements prometheus.Collector.
func (c *boundedCollector) Describe(out chan<- *prometheus.Desc) {
	for _, one := range c.of {
		one.Describe(out)
	}
}

// Collect implements prometheus.Collector.
func (c *boundedCollector) Collect(out chan<- prometheus.Metric) {
	c.mu.Lock()
	if c.running == nil {
		c.running = make(chan struct{})
		go c.refresh()
	}
	running := c.running
	c.mu.Unlock()
	select {
	case <-running:
	case <-time.After(scrapePatience):
	}
	c.mu.Lock()
	last := c.last
	c.mu.Unlock()
	for _, m := range last {
		out <- m
	}
}

func (c *boundedCollector) refresh() {
	found := make(chan prometheus.Metric)
	go func() {
		defer close(found)
		for _, one := range c.of {
			one.Collect(found)
		}
	}()
	var all []prometheus.Metric
	for m := range found {
		all = append(all, m)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.running)
	c.last, c.running = all, nil
}
