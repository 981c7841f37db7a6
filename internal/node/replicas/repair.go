package replicas

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

const (
	// repairWorkers limits the replicas that are repaired concurrently. Each holds one copy in memory.
	repairWorkers = 2
	// maxRepairBackoff limits the pause between attempts that find no copy.
	maxRepairBackoff = 10 * time.Second
)

// repairer drives the attempts of exec.Repairer for the replicas with corrupt records. A replica gets one attempt per
// turn, so a large repair does not delay the others.
type repairer struct {
	env      *host.Env
	pool     *wire.Pool
	topics   *topicSettings
	tiers    *tiers
	repaired *prometheus.CounterVec

	mu      sync.Mutex // taken after a replica's
	pending []*pendingRepair
	kick    chan struct{}
}

// pendingRepair is a replica that had corrupt records when it was last checked.
type pendingRepair struct {
	replica *Replica
	running bool
	// again is set if corruption was found during the running attempt.
	again   bool
	due     time.Time
	backoff time.Duration
}

// want schedules an attempt. The replica's mutex is held.
func (rp *repairer) want(r *Replica) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	if i := slices.IndexFunc(rp.pending, func(p *pendingRepair) bool { return p.replica == r }); i >= 0 {
		rp.pending[i].again = true
		rp.pending[i].due = time.Time{}
	} else {
		rp.pending = append(rp.pending, &pendingRepair{replica: r})
	}
	loop.Wake(rp.kick)
}

// run is one worker.
func (rp *repairer) run(ctx context.Context) {
	for ctx.Err() == nil {
		p, wait := rp.take()
		if p != nil {
			loop.Wake(rp.kick) // another worker may take the next one
			progressed := rp.attempt(ctx, p.replica)
			rp.reschedule(p, progressed, p.replica.corrupt())
			continue
		}
		var due <-chan time.Time
		if wait > 0 {
			due = time.After(wait)
		}
		select {
		case <-ctx.Done():
		case <-rp.kick:
		case <-due:
		}
	}
}

// take returns the replica that has been due the longest, or else the time until one is, which is 0 if none will be.
func (rp *repairer) take() (next *pendingRepair, wait time.Duration) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	for _, p := range rp.pending {
		if !p.running && (next == nil || p.due.Before(next.due)) {
			next = p
		}
	}
	if next == nil {
		return nil, 0
	}
	if wait := time.Until(next.due); wait > 0 {
		return nil, wait
	}
	next.running = true
	next.again = false
	return next, 0
}

func (rp *repairer) reschedule(p *pendingRepair, progressed, corrupt bool) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	p.running = false
	switch {
	case progressed && corrupt || p.again:
		p.backoff = 0
	case corrupt:
		p.backoff = min(max(2*p.backoff, rp.env.Config.Timing.RetryBackoff), maxRepairBackoff)
	default:
		rp.pending = slices.DeleteFunc(rp.pending, func(other *pendingRepair) bool { return other == p })
	}
	p.due = time.Now().Add(p.backoff)
}

// attempt reports whether it has replaced any records.
func (rp *repairer) attempt(ctx context.Context, r *Replica) bool {
	options := log.CleanOptions{
		MinFreeBytes: rp.env.Dir.MinFreeBytes(), Writing: rp.env.Dir.Rewriting(),
		Pace: func(int) error {
			if ctx.Err() != nil {
				return log.ErrCleanStopped
			}
			return nil
		},
	}
	inBucket := rp.tiers.uploads(rp.topics.values(rp.env.Image(), r.topic))
	var request exec.CopyRequest
	var more bool
	open := r.do(func(_ ident.Instant, p *exec.Partition) { request, more = p.Repairer().Begin(inBucket, options) })
	if !open {
		return false
	}
	for more {
		response := rp.fetchCopy(ctx, r, request)
		var repair *log.Repair
		r.doEvenIfClosed(func(now ident.Instant, p *exec.Partition) { repair = p.Repairer().Receive(now, response) })
		var err error
		if repair != nil {
			err = repair.Write()
		}
		r.doEvenIfClosed(func(now ident.Instant, p *exec.Partition) {
			if repair != nil {
				p.Repairer().Written(now, err)
			}
			request, more = p.Repairer().Next()
		})
	}
	var outcome exec.RepairOutcome
	r.do(func(_ ident.Instant, p *exec.Partition) { outcome = p.Repairer().End() })
	source := "replica"
	if outcome.Source == replication.Bucket {
		source = "bucket"
	}
	if outcome.Source != replication.AcceptedLoss {
		rp.repaired.WithLabelValues(source).Add(float64(outcome.Bytes))
	}
	r.reportRepair(outcome, source)
	return outcome.Bytes > 0
}

// corrupt reports whether the replica can still use a repair.
func (r *Replica) corrupt() (yes bool) {
	return r.do(func(_ ident.Instant, p *exec.Partition) {
		yes = p.Log().Damaged() && p.Core().Role() != replication.Failed
	}) && yes
}
