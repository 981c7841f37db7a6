package mirrors

import (
	"cmp"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Report describes the mirrors. It omits the partitions whose replicas do not lead yet.
func (s *Service) Report() nodeapi.Mirrors {
	partitions, workers := s.current()
	report := nodeapi.Mirrors{Configured: s.options.File != "", Mirrors: []nodeapi.MirrorReport{}, Partitions: []nodeapi.MirrorPartition{}}
	for name, w := range workers {
		m := nodeapi.MirrorReport{Name: name, Revision: w.config.Revision}
		m.Groups, m.GroupsProblem = w.groups.report()
		report.Mirrors = append(report.Mirrors, m)
	}
	for _, p := range partitions {
		p.mu.Lock()
		progress, err := p.copier.Progress(s.now())
		p.mu.Unlock()
		if err != nil {
			continue
		}
		if workers[p.link.Mirror] == nil && p.link.State != mirrorlink.Closing {
			progress.Done, progress.Problem = false, nodeapi.Problemf(nodeapi.MirrorPending, "broker %d has no configuration for Mirror %s", s.options.NodeID, p.link.Mirror)
		}
		progress.Mirror, progress.Topic, progress.TopicID, progress.Index, progress.LeaderEpoch = p.link.Mirror, p.topic, p.id.Topic, p.id.Index, p.epoch
		report.Partitions = append(report.Partitions, progress)
	}
	slices.SortFunc(report.Mirrors, func(a, b nodeapi.MirrorReport) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(report.Partitions, func(a, b nodeapi.MirrorPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	})
	return report
}

var (
	lagRecordsDesc = prometheus.NewDesc("highwater_mirror_lag_records",
		"Offsets that the source was last known to have beyond the copy, summed over the topic's partitions that this broker leads.", []string{"mirror", "topic"}, nil)
	lagSecondsDesc = prometheus.NewDesc("highwater_mirror_lag_seconds",
		"Longest time since one of those partitions had all of the source's records. It also grows while the source is unreachable.", []string{"mirror", "topic"}, nil)
	stoppedDesc = prometheus.NewDesc("highwater_mirror_stopped_partitions",
		"Mirrored partitions that this broker leads and cannot copy in full, by the reason in their conditions.", []string{"mirror", "reason"}, nil)
	groupsAgeDesc = prometheus.NewDesc("highwater_mirror_group_offsets_age_seconds",
		"Time since the start of the last complete copy of the offsets of the groups that this broker coordinates.", []string{"mirror"}, nil)
)

type metrics struct {
	received *prometheus.CounterVec
}

func newMetrics() *metrics {
	return &metrics{received: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "highwater_mirror_received_bytes_total", Help: "Bytes of record batches received from a Mirror's source.",
	}, []string{"mirror"})}
}

func (m *metrics) forget(mirror string) { m.received.DeleteLabelValues(mirror) }

// Describe implements prometheus.Collector.
func (s *Service) Describe(out chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{lagRecordsDesc, lagSecondsDesc, stoppedDesc, groupsAgeDesc} {
		out <- desc
	}
	s.metrics.received.Describe(out)
}

// Collect implements prometheus.Collector.
func (s *Service) Collect(out chan<- prometheus.Metric) {
	report := s.Report()
	partitions, _ := s.current()
	records, seconds, stopped := map[[2]string]float64{}, map[[2]string]float64{}, map[[2]string]float64{}
	for _, p := range report.Partitions {
		topic, lag := [2]string{p.Mirror, p.Topic}, float64(p.LagMillis)/1000
		if led := partitions[ident.TopicPartition{Topic: p.TopicID, Index: p.Index}]; lag < 0 && led != nil {
			lag = s.options.Clock.Now().Sub(led.since).Seconds()
		}
		records[topic], seconds[topic] = records[topic]+float64(p.LagOffsets()), max(seconds[topic], lag)
		if p.Problem != nil {
			stopped[[2]string{p.Mirror, p.Problem.Reason}]++
		} else if p.MissingHead != nil {
			stopped[[2]string{p.Mirror, nodeapi.MirrorRecordsMissing}]++
		}
	}
	for desc, values := range map[*prometheus.Desc]map[[2]string]float64{lagRecordsDesc: records, lagSecondsDesc: seconds, stoppedDesc: stopped} {
		for labels, value := range values {
			out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labels[:]...)
		}
	}
	for _, m := range report.Mirrors {
		if m.Groups != nil {
			out <- prometheus.MustNewConstMetric(groupsAgeDesc, prometheus.GaugeValue, float64(m.Groups.AgeMillis)/1000, m.Name)
		}
	}
	s.metrics.received.Collect(out)
}
