package quota

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// No metric has a user or client ID as a label: their number is not under the administrator's control.
var (
	throttledDesc = prometheus.NewDesc("highwater_quota_throttled_requests_total",
		"Requests that exceeded a client quota, by quota.", []string{"quota"}, nil)
	throttleTimeDesc = prometheus.NewDesc("highwater_quota_throttle_seconds_total",
		"Sum of the throttle times that clients were given, by quota.", []string{"quota"}, nil)
	overflowDesc = prometheus.NewDesc("highwater_quota_overflow_requests_total",
		"Requests that were counted in a shared bucket because the node had no room for one more, by quota.", []string{"quota"}, nil)
	bucketsDesc = prometheus.NewDesc("highwater_quota_buckets",
		"Users and client IDs whose usage the node tracks, counted once per quota.", nil, nil)
)

type counts struct {
	throttled, overflows, throttleSeconds float64
}

func (c *counts) add(throttle time.Duration, overflow bool) {
	if throttle > 0 {
		c.throttled++
		c.throttleSeconds += throttle.Seconds()
	}
	if overflow {
		c.overflows++
	}
}

// Describe implements prometheus.Collector.
func (*Limiter) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{throttledDesc, throttleTimeDesc, overflowDesc, bucketsDesc} {
		out <- desc
	}
}

// Collect implements prometheus.Collector.
func (q *Limiter) Collect(out chan<- prometheus.Metric) {
	q.mu.Lock()
	q.buckets.sweep(q.now())
	all, inUse := q.counts, len(q.buckets.all)
	q.mu.Unlock()
	for kind, c := range all {
		out <- prometheus.MustNewConstMetric(throttledDesc, prometheus.CounterValue, c.throttled, keys[kind])
		out <- prometheus.MustNewConstMetric(throttleTimeDesc, prometheus.CounterValue, c.throttleSeconds, keys[kind])
		out <- prometheus.MustNewConstMetric(overflowDesc, prometheus.CounterValue, c.overflows, keys[kind])
	}
	out <- prometheus.MustNewConstMetric(bucketsDesc, prometheus.GaugeValue, float64(inUse))
}
