package kafkaapi

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/metric"
	"github.com/highwater-io/highwater/internal/node/quota"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Metrics are the counters and gauges of the request handlers.
type Metrics struct {
	waiting          *prometheus.GaugeVec
	produceExpired   prometheus.Counter
	fetchExpired     *prometheus.CounterVec
	replicationSent  prometheus.Counter
	reassignmentSent prometheus.Counter
	consumerSent     prometheus.Counter
	appendedBytes    prometheus.Counter
	appendedRecords  prometheus.Counter
	produceErrors    *prometheus.CounterVec
	rejected         *prometheus.CounterVec
	produces, fetch  prometheus.Gauge
	deletes          prometheus.Gauge
	consumerExpired  prometheus.Counter
	followersExpired prometheus.Counter
}

// NewMetrics creates and registers the metrics.
func NewMetrics(registry prometheus.Registerer) *Metrics {
	m := &Metrics{
		waiting: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Namespace: "highwater", Name: "purgatory_size",
			Help: "Requests in progress or delayed: Produce awaiting acknowledgements, Fetch awaiting records, DeleteRecords awaiting followers.",
		}, []string{"operation"}),
		produceExpired: metric.NewCounter("produce_expirations_total", "Partitions of Produce requests that timed out waiting for the ISR (REQUEST_TIMED_OUT). An early sign of a stalled high watermark."),
		fetchExpired: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "highwater", Name: "fetch_expirations_total",
			Help: "Fetch requests that reached their maximum wait with fewer than the minimum bytes.",
		}, []string{"fetcher"}),
		replicationSent:  metric.NewCounter("replication_sent_bytes_total", "Bytes of records that this node sent to followers."),
		reassignmentSent: metric.NewCounter("reassignment_bytes_out_total", "Bytes sent to replicas that a reassignment adds, while they are behind the high watermark."),
		consumerSent:     metric.NewCounter("consumer_sent_bytes_total", "Bytes of records that this node sent to consumers."),
		appendedBytes:    metric.NewCounter("produce_appended_bytes_total", "Bytes of produced batches that this node appended as leader, as stored. Rejected and duplicate batches are not counted."),
		appendedRecords:  metric.NewCounter("produce_appended_records_total", "Produced records that this node appended as leader. Rejected and duplicate batches are not counted."),
		produceErrors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "highwater_produce_errors_total", Help: "Partitions of Produce requests that failed, by Kafka error name. A few are normal during leader changes.",
		}, []string{"error"}),
		rejected: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "highwater_produce_rejected_batches_total", Help: "Produced batches that failed validation, by Kafka error name.",
		}, []string{"error"}),
	}
	m.produces, m.fetch, m.deletes = m.waiting.WithLabelValues("Produce"), m.waiting.WithLabelValues("Fetch"), m.waiting.WithLabelValues("DeleteRecords")
	m.consumerExpired, m.followersExpired = m.fetchExpired.WithLabelValues("consumer"), m.fetchExpired.WithLabelValues("follower")
	registry.MustRegister(m.waiting, m.produceExpired, m.fetchExpired, m.replicationSent, m.rejected)
	registry.MustRegister(m.reassignmentSent, m.consumerSent, m.appendedBytes, m.appendedRecords, m.produceErrors)
	// rate() misses the first increase of a series that did not exist before.
	for _, err := range []*kerr.Error{kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend, kerr.NotLeaderForPartition, kerr.RequestTimedOut} {
		m.produceErrors.WithLabelValues(err.Message)
	}
	return m
}

// appended counts a batch that a producer added to a log.
func (m *Metrics) appended(records batch.Validated) {
	m.appendedBytes.Add(float64(len(records.Bytes())))
	m.appendedRecords.Add(float64(records.Header().NumRecords))
}

// produced records the end of a Produce request and its errors.
func (m *Metrics) produced(partitions []producePartition) {
	m.produces.Dec()
	for i := range partitions {
		if code := partitions[i].result.ErrorCode; code != 0 {
			m.produceErrors.WithLabelValues(kerr.TypedErrorForCode(code).Message).Inc()
		}
	}
}

// fetched records the end of a Fetch and the size of the records in its response.
func (m *Metrics) fetched(consumer bool, bytes int, expired bool) {
	m.fetch.Dec()
	switch {
	case expired && consumer:
		m.consumerExpired.Inc()
	case expired:
		m.followersExpired.Inc()
	}
	if consumer {
		m.consumerSent.Add(float64(bytes))
	} else {
		m.replicationSent.Add(float64(bytes))
	}
}

// copied counts the part of a follower's response that is reassignment traffic. An in-sync follower never fetches below
// the high watermark, so it costs no metadata lookup.
func (m *Metrics) copied(image *metadata.Image, follower ident.NodeID, listed []*partitionFetchResult) {
	for _, a := range listed {
		if a.bytes == 0 || a.request.Offset >= a.result.HighWatermark {
			continue
		}
		if p, ok := image.Partition(a.id); ok && slices.Contains(p.Adding, follower) {
			m.reassignmentSent.Add(float64(a.bytes))
		}
	}
}

// Describers returns a broker's collectors in a form that supports only Describe.
func Describers() []prometheus.Collector {
	return []prometheus.Collector{newFetchSessions(loop.Clock{}), new(quota.Limiter), newZoneDirectory("", loop.NewClock().Now)}
}
