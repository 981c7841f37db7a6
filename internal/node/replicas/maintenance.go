package replicas

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/metric"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maintenance runs the logs' background work and applies retention. A replica adds itself to the queue, which is the
// only state and has its own lock. At shutdown, stop the queue before closing the logs.
type maintenance struct {
	env    *host.Env
	hosted *hostedReplicas
	topics *topicSettings
	tiers  *tiers
	queue  *loop.Queue[*Replica]
}

func newMaintenance(env *host.Env, hosted *hostedReplicas, topics *topicSettings, tiers *tiers) *maintenance {
	m := &maintenance{env: env, hosted: hosted, topics: topics, tiers: tiers}
	m.queue = loop.NewQueue(maintenanceWorkers, m.maintain)
	return m
}

// maintain runs a log's background maintenance, which every segment roll requests, and then size retention: a producer
// can fill a small volume within one RetentionInterval.
func (m *maintenance) maintain(r *Replica) {
	r.runMaintenance()
	m.applyRetention(r, false)
	m.tiers.rolled(r.id)
}

// maintenanceWorkers limits the logs whose maintenance runs concurrently, so that it leaves the disk to appends and
// flushes.
const maintenanceWorkers = 2

// runMaintenance runs the log's pending maintenance (log.Chores). The disk I/O happens outside the mutex.
func (r *Replica) runMaintenance() {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return
	}
	maintenance := r.partition.Maintenance().BeginChores()
	r.mu.Unlock()
	if maintenance == nil {
		return
	}
	err := maintenance.Run()
	r.services.metrics.logMaintenance.ran(err)
	r.doEvenIfClosed(func(now ident.Instant, p *exec.Partition) { p.Maintenance().EndChores(now, maintenance, err) })
}

// maintenanceMetrics count the runs of background log maintenance.
type maintenanceMetrics struct{ runs, failures prometheus.Counter }

func newMaintenanceMetrics() maintenanceMetrics {
	return maintenanceMetrics{
		runs: metric.NewCounter("log_chores_total",
			"Runs of background log maintenance: writing indexes, deleting dropped segments, "+
				"preparing the next segment and starting writeback."),
		failures: metric.NewCounter("log_chore_failures_total",
			"Runs of background log maintenance that failed. A failure takes the data directory offline."),
	}
}

func (m maintenanceMetrics) ran(err error) {
	m.runs.Inc()
	if err != nil {
		m.failures.Inc()
	}
}
