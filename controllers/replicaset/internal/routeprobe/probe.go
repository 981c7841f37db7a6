// Package routeprobe connects to the published addresses of routed listeners, to find what a route's status does not
// show: a wrong DNS record or port, or a proxy that is down.
//
// The result is only reported. The operator's network can differ from that of the clients, so a failure must neither
// end readiness nor delay an operation (docs/adr/0053).
package routeprobe

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

const (
	interval    = 30 * time.Second
	concurrency = 32
)

// Problems has the connectionProblem of each listener that has one, by port.
type Problems map[int32]string

// causes has the result for each address of a round, which is empty if a broker responded.
type causes map[string]string

// Memory has the last 2 rounds. The zero value is ready for use.
type Memory struct {
	previous, latest causes
	// running delivers the round in progress, if there is one.
	running <-chan causes
	next    time.Time
}

// Advance collects a finished round, starts one that is due, and returns the problems. It never waits for the network,
// because a proxy that drops packets would delay every reconciliation.
func Advance(ctx context.Context, notes *findings.Log, m *Memory, snap observed.Snapshot) Problems {
	select {
	case round := <-m.running:
		m.previous, m.latest, m.running = m.latest, round, nil
	default:
	}
	problems := Problems{}
	var all []string
	for _, s := range snap.RS.Status.Listeners {
		if addresses := targets(snap, s); len(addresses) > 0 {
			problems[s.Port] = m.judge(addresses, s.ConnectionProblem)
			all = append(all, addresses...)
		}
	}
	if len(all) == 0 {
		*m = Memory{}
		return nil
	}
	if m.running == nil && !snap.Now.Before(m.next) {
		m.running, m.next = start(context.WithoutCancel(ctx), all), snap.Now.Add(interval)
	}
	notes.RecheckAfter(findings.BlockedPoll)
	return problems
}

// targets returns the addresses of a listener at which a broker should respond now, starting with the bootstrap address.
func targets(snap observed.Snapshot, s hwv1alpha1.ListenerStatus) (all []string) {
	if !s.Type.Routed() || s.Bootstrap == "" {
		return nil
	}
	for _, id := range snap.BrokerIDs() {
		if pod := snap.Pods[id]; observed.IsLive(pod) && observed.IsReady(pod) {
			address := pod.Annotations[specs.AdvertisedAnnotation(s.Port)]
			if _, _, err := net.SplitHostPort(address); err == nil {
				all = append(all, address)
			}
		}
	}
	if len(all) == 0 {
		return nil
	}
	return slices.Insert(all, 0, s.Bootstrap)
}

// judge reports the addresses that failed in both rounds, because a proxy takes a moment to follow a restarted broker.
// The stored problem stays until all addresses work, so that neither an edit nor a restart of the operator ends it.
func (m *Memory) judge(addresses []string, stored string) string {
	var failed []string
	allWork := true
	for _, address := range addresses {
		cause, tried := m.latest[address]
		allWork = allWork && tried && cause == ""
		if cause != "" && m.previous[address] != "" {
			failed = append(failed, address)
		}
	}
	if allWork {
		return ""
	}
	if len(failed) == 0 {
		return stored
	}
	return fmt.Sprintf("the operator reaches no broker at %d of %d addresses, such as %.300s: %s",
		len(failed), len(addresses), failed[0], m.latest[failed[0]])
}

// start runs a round, which ends by its timeouts even if its result is never read.
func start(ctx context.Context, addresses []string) <-chan causes {
	done := make(chan causes, 1)
	go func() {
		results := make([]string, len(addresses))
		var probes errgroup.Group
		probes.SetLimit(concurrency)
		for i, address := range addresses {
			probes.Go(func() error {
				results[i] = connect(ctx, address)
				return nil
			})
		}
		_ = probes.Wait() // The probes return no errors.
		round := causes{}
		for i, address := range addresses {
			round[address] = results[i]
		}
		done <- round
	}()
	return done
}

// AddTo records the problems in the listeners' statuses.
func (p Problems) AddTo(statuses []hwv1alpha1.ListenerStatus) {
	for i := range statuses {
		statuses[i].ConnectionProblem = p[statuses[i].Port]
	}
}
