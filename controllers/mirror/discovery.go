package mirror

import (
	"context"
	"slices"
	"sync"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// The source is described every discoveryInterval, or every urgentInterval after a failure, after a change of the
// spec, and during a planned promotion.
const discoveryInterval, urgentInterval = 15 * time.Second, 2 * time.Second

// discovery has the brokers describe a source in the background, so that an unreachable one does not delay a forced promotion.
// It is safe for concurrent use.
type discovery struct {
	mu       sync.Mutex
	running  bool
	started  time.Time
	attempts int
	// revision is that of the last attempt, and problem its result.
	revision string
	problem  *nodeapi.MirrorProblem
	// source is the last success, which was requested at sourceAt.
	source   *nodeapi.MirrorSource
	sourceAt time.Time
}

// result returns nothing about another revision. The problem is set if there is no source, or a later attempt has failed.
func (d *discovery) result(revision string) (*nodeapi.MirrorSource, time.Time, *nodeapi.MirrorProblem) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.source != nil && d.source.Revision == revision:
		return d.source, d.sourceAt, d.problem
	case d.revision == revision && d.problem != nil:
		return nil, time.Time{}, d.problem
	}
	return nil, time.Time{}, nodeapi.Problemf(hwv1alpha1.ReasonPending, "waiting for the brokers to receive the source from the kubelet, which can take 2 minutes, and to list its topics")
}

func (d *discovery) isRunning() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.running
}

// refresh starts an attempt if one is due, and a broker has the configuration.
func (d *discovery) refresh(ctx context.Context, brokers cluster.Mirroring, o mirrorplan.Observed, config nodeapi.MirrorConfig, urgent bool) {
	var ready []ident.NodeID
	for broker := range o.Image.Brokers() {
		if slices.ContainsFunc(o.Reports[broker.ID].Mirrors, func(m nodeapi.MirrorReport) bool { return m.Name == config.Name && m.Revision == config.Revision }) {
			ready = append(ready, broker.ID)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	interval := discoveryInterval
	if urgent || d.problem != nil || d.revision != config.Revision {
		interval = urgentInterval
	}
	if len(ready) == 0 || d.running || time.Since(d.started) < interval {
		return
	}
	broker, started := ready[d.attempts%len(ready)], time.Now()
	d.running, d.started = true, started
	go func() {
		source, err := brokers.MirrorSource(context.WithoutCancel(ctx), broker, config.Name) // It has its own timeout.
		d.mu.Lock()
		defer d.mu.Unlock()
		if err == nil {
			d.problem = source.Problem
		} else if d.problem == nil || d.revision != config.Revision { // An earlier problem with the source explains more.
			d.problem = nodeapi.Problemf(hwv1alpha1.ReasonPending, "no broker has listed the source's topics")
		}
		if d.running, d.revision = false, config.Revision; d.problem != nil {
			d.attempts++
		} else {
			d.source, d.sourceAt = &source, started
		}
	}()
}
