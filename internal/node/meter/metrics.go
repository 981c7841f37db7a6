package meter

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

// otherLabel is neither a valid topic name nor a principal.
const otherLabel = "(other)"

// family describes the metrics that have one label.
type family struct{ bytes, records, requests, errors, throttled *prometheus.Desc }

var byTopic, byPrincipal = newFamily("topic"), newFamily("principal")

func newFamily(label string) family {
	desc := func(name, help string, more ...string) *prometheus.Desc {
		return prometheus.NewDesc("highwater_"+label+"_"+name, help, append([]string{label}, more...), nil)
	}
	return family{
		bytes: desc("bytes_total", fmt.Sprintf("Bytes of records that clients wrote (in) and read (out), for the %d heaviest %ss of a broker. The rest is %s.",
			activity.MaxSeries, label, otherLabel), "direction"),
		records:   desc("records_total", "Records that clients wrote (in), and offsets that they read (out).", "direction"),
		requests:  desc("requests_total", "Requests of clients."),
		errors:    desc("request_errors_total", "Requests of clients whose response had an error code."),
		throttled: desc("throttled_seconds_total", "Time for which quotas throttled requests."),
	}
}

// Describe implements prometheus.Collector.
func (*Meter) Describe(out chan<- *prometheus.Desc) {
	for _, f := range []family{byTopic, byPrincipal} {
		for _, desc := range []*prometheus.Desc{f.bytes, f.records, f.requests, f.errors, f.throttled} {
			out <- desc
		}
	}
}

// Collect implements prometheus.Collector.
func (m *Meter) Collect(out chan<- prometheus.Metric) {
	m.mu.Lock()
	topics, principals := m.ledger.Totals()
	m.mu.Unlock()
	byTopic.collect(out, topics)
	byPrincipal.collect(out, principals)
}

func (f family) collect(out chan<- prometheus.Metric, totals map[string]activity.Counters) {
	// Prometheus' client rejects invalid UTF-8 and duplicate series, and replacing the former can cause the latter.
	labelled := make(map[string]activity.Counters, len(totals))
	for name, c := range totals {
		label := cmp.Or(strings.ToValidUTF8(name, "\uFFFD"), otherLabel)
		sum := labelled[label]
		sum.Add(&c)
		labelled[label] = sum
	}
	for label, c := range labelled {
		send := func(desc *prometheus.Desc, value float64, more ...string) {
			out <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, value, append([]string{label}, more...)...)
		}
		send(f.bytes, float64(c.BytesIn), "in")
		send(f.bytes, float64(c.BytesOut), "out")
		send(f.records, float64(c.RecordsIn), "in")
		send(f.records, float64(c.RecordsOut), "out")
		send(f.requests, float64(c.Requests))
		send(f.errors, float64(c.Errors))
		send(f.throttled, c.Throttled.Seconds())
	}
}
