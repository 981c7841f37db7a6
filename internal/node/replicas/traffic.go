package replicas

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// trafficCounters has a replica's traffic in the current interval.
type trafficCounters [nodeapi.Flows]struct{ bytes, requests atomic.Int64 }

// CountTraffic counts one request, if it carried records. It takes no lock.
func (r *Replica) CountTraffic(flow nodeapi.Flow, bytes int64) {
	if bytes > 0 {
		r.traffic[flow].bytes.Add(bytes)
		r.traffic[flow].requests.Add(1)
	}
}

// CountTraffic counts for the replica of the latest Fetch.
func (w *Watch) CountTraffic(flow nodeapi.Flow, bytes int64) {
	if w.replica != nil {
		w.replica.CountTraffic(flow, bytes)
	}
}

// Traffic returns the traffic of the last window.
func (m *Manager) Traffic() nodeapi.Traffic { return m.traffic.report() }

// trafficMeter turns the replicas' counters into rates. It keeps nothing for a partition that was idle for a window.
type trafficMeter struct {
	hosted *hostedReplicas

	mu       sync.Mutex
	interval time.Duration
	brokers  []*metadata.Broker
	began    time.Time
	// samples is the number of intervals since the measurement started.
	samples int
	rates   map[ident.TopicPartition]nodeapi.PartitionTraffic
}

func (t *trafficMeter) run(ctx context.Context, env *host.Env) {
	loop.Every(ctx, time.Second, func() { t.tick(env.Clock.WallAt(env.Clock.Now()), env.Image()) })
}

// tick ends an interval if that is due. The measurement starts again when a broker is removed: its part of the history
// is lost, and the partitions that it led would seem idle.
func (t *trafficMeter) tick(now time.Time, image *metadata.Image) {
	t.mu.Lock()
	defer t.mu.Unlock()
	interval := brokerconfig.TrafficWindowOf(image) / nodeapi.TrafficSamples
	removed := slices.ContainsFunc(t.brokers, func(b *metadata.Broker) bool {
		_, registered := image.Broker(b.ID)
		return !registered
	})
	t.brokers = slices.AppendSeq(t.brokers[:0], image.Brokers())
	if removed || interval != t.interval {
		t.interval, t.samples = interval, 0
	}
	if t.began.Sub(now) > interval { // The clock was set back, and the rates would freeze until it catches up.
		t.began, t.samples = now, 0
	}
	if now.Truncate(interval).After(t.began) {
		t.sample(float32(now.Sub(t.began).Seconds()))
		t.began = now
	}
}

func (t *trafficMeter) sample(seconds float32) {
	rates := map[ident.TopicPartition]nodeapi.PartitionTraffic{}
	for id, p := range t.rates {
		var aged nodeapi.PartitionTraffic
		for flow := range nodeapi.Flows {
			copy(aged.Bytes[flow][1:], p.Bytes[flow][:])
			copy(aged.Requests[flow][1:], p.Requests[flow][:])
		}
		if aged != (nodeapi.PartitionTraffic{}) {
			rates[id] = aged
		}
	}
	t.hosted.each(func(r *Replica) {
		for flow := range nodeapi.Flows {
			if counters := &r.traffic[flow]; counters.requests.Load() > 0 {
				p := rates[r.id]
				p.Bytes[flow][0] = float32(counters.bytes.Swap(0)) / seconds
				p.Requests[flow][0] = float32(counters.requests.Swap(0)) / seconds
				rates[r.id] = p
			}
		}
	})
	t.rates = rates
	t.samples++
}

func (t *trafficMeter) report() nodeapi.Traffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.samples <= nodeapi.TrafficSamples { // The first sample covers time before the start.
		return nodeapi.Traffic{}
	}
	report := nodeapi.Traffic{Complete: true, Partitions: make([]nodeapi.PartitionTraffic, 0, len(t.rates))}
	for id, p := range t.rates {
		p.TopicID, p.Index = id.Topic, id.Index
		report.Partitions = append(report.Partitions, p)
	}
	return report
}
