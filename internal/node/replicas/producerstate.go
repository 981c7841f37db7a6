package replicas

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
)

// producerExpirationInterval is producer.id.expiration.check.interval.ms.
const producerExpirationInterval = 10 * time.Minute

// producerRetryWindow is how long a producer is expected to retry a batch: 3 times librdkafka's delivery timeout.
const producerRetryWindow = 15 * time.Minute

// producerExpirer keeps the producer state of all logs within its expiration time and memory quota. It has no lock.
type producerExpirer struct {
	env     *host.Env
	hosted  *hostedReplicas
	evicted prometheus.Counter
	full    chan struct{} // signalled when a log exceeds the quota
}

func newProducerExpirer(env *host.Env, hosted *hostedReplicas, evicted prometheus.Counter) *producerExpirer {
	return &producerExpirer{env: env, hosted: hosted, evicted: evicted, full: make(chan struct{}, 1)}
}

// run drops the state of idle producers, and of the least recent ones when memory is short.
func (e *producerExpirer) run(ctx context.Context) {
	ticker := time.NewTicker(producerExpirationInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			e.expire(e.env.Clock.PassedMillis())
		case <-e.full:
			e.evict()
		}
	}
}

func (e *producerExpirer) expire(nowMs int64) {
	expiration := brokerconfig.Duration(e.env.Image(), e.env.Config.NodeID, brokerconfig.ProducerIDExpiration,
		cmp.Or(e.env.Config.ProducerIDExpiration, config.DefaultProducerIDExpiration))
	forgotten := 0
	e.hosted.each(func(r *Replica) {
		r.do(func(_ ident.Instant, p *exec.Partition) {
			producers := p.Log().Producers()
			before := producers.Len()
			producers.ExpireBefore(nowMs - expiration.Milliseconds() + 1)
			forgotten += before - producers.Len()
		})
	})
	if forgotten > 0 {
		e.env.Logger.Info("expired idle producers", "producers", forgotten)
	}
}

// budget connects a log to the node's limit on producer state.
func (e *producerExpirer) budget() *log.ProducerBudget {
	return &log.ProducerBudget{
		Quota:    e.env.Memory.ProducerState,
		Exceeded: func() { loop.Wake(e.full) },
		Evicted:  func(producers int) { e.evicted.Add(float64(producers)) },
	}
}

// evict shrinks producer state to 3/4 of its quota. It first drops the producers that can have no retry
// pending, and then the least recent ones of the partitions with the most producers.
// Rejecting new producers instead would let one client lock all others out until its state expires, and followers
// cannot reject anything.
func (e *producerExpirer) evict() {
	quota := e.env.Memory.ProducerState
	if quota.Used() <= quota.Capacity() {
		return // requested during the previous eviction
	}
	var counts []int
	idleBefore := e.env.Clock.PassedMillis() - producerRetryWindow.Milliseconds()
	e.hosted.each(func(r *Replica) {
		r.do(func(_ ident.Instant, p *exec.Partition) {
			p.Log().Producers().ExpireBefore(idleBefore)
			counts = append(counts, p.Log().Producers().Len())
		})
	})
	keep := fairShare(counts, int(quota.Capacity()/log.ProducerBytes*3/4))
	evicted := 0
	e.hosted.each(func(r *Replica) {
		r.do(func(_ ident.Instant, p *exec.Partition) { evicted += p.Log().Producers().Evict(keep) })
	})
	if evicted > 0 {
		e.env.Logger.Warn("producer state exceeded its memory budget, "+
			"so retries of the least recent producers are no longer deduplicated; "+
			"reuse producer instances or raise the memory limit", "evicted", evicted, "keptPerPartition", keep)
	}
}

// fairShare returns the highest cap on each count that keeps their sum within total. It sorts counts.
func fairShare(counts []int, total int) int {
	slices.Sort(counts)
	for i, count := range counts {
		if share := total / (len(counts) - i); count > share {
			return share
		}
		total -= count
	}
	return math.MaxInt
}

// ProducerCount returns the number of producers that the replica's log remembers.
func (r *Replica) ProducerCount() (n int) {
	r.do(func(_ ident.Instant, p *exec.Partition) { n = p.Log().Producers().Len() })
	return n
}

// Producers returns the state of the producers that the replica's log remembers, and false if the replica is closed.
func (r *Replica) Producers() (states []log.ProducerState, open bool) {
	open = r.do(func(_ ident.Instant, p *exec.Partition) { states = p.Log().Producers().States() })
	return states, open
}
