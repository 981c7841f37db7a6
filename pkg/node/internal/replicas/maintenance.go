package replicas

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/node/exec"
	"github.com/highwater-io/highwater/pkg/node/internal/metric"
	"github.com/highwater-io/highwater/pkg/node/internal/replicas/host"
	"github.com/highwater-io/highwater/pkg/node/internal/replicas/workqueue"
)

// maintenance runs the logs' background work and applies retention. A replica adds itself to the queue, which is the
// only state and has its own lock. At shutdown, stop the queue before closing the logs.
type maintenance struct {
	env    *host.Env
	hosted *hostedReplicas
	topics *topicSettings
	tiers  *tiers
	queue  *workqueue.Queue[*Replica]
}

func newMaintenance(env *host.Env, hosted *hostedReplicas, topics *topicSettings, tiers *tiers) *maintenance {
	m := &maintenance{env: env, hosted: hosted, topics: topics, tiers: tiers}
	m.queue = workqueue.New(choreWorkers, m.maintain)
	return m
}

// maintain runs a log's background maintenance, which every segment roll requests, and then size retention: a producer
// can fill a small volume within one RetentionInterval.
func (m *maintenance) maintain(r *Replica) {
	r.runChores()
	m.applyRetention(r, false)
	m.tiers.rolled(r.id)
}

// choreWorkers bounds the logs whose chores run at once: they must not take the disk from those who wait for it.
const choreWorkers = 2

// runChores does what the log has left to be done (log.Chores); the disk works without the mutex.
func (r *Replica) runChores() {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return
	}
	chores := r.partition.BeginChores()
	r.mu.Unlock()
	if chores == nil {
		return
	}
	err := chores.Run()
	r.services.metrics.chores.ran(err)
	r.doEvenIfClosed(func(now ident.Instant, p *exec.Partition) { p.EndChores(now, chores, err) })
}

// choreMetrics count the runs of chores.
type choreMetrics struct{ runs, failures prometheus.Counter }

func newChoreMetrics() choreMetrics {
	return choreMetrics{
		runs:     metric.NewCounter("log_chores_total", "Runs of background log maintenance: writing indexes, deleting dropped segments, preparing the next segment and starting writeback."),
		failures: metric.NewCounter("log_chore_failures_total", "Runs of background log maintenance that failed. A failure takes the data directory offline."),
	}
}

func (m choreMetrics) ran(err error) {
	m.runs.Inc()
	if err != nil {
		m.failures.Inc()
	}
}
