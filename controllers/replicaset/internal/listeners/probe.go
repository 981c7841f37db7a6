package listeners

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

const (
	interval    = 30 * time.Second
	concurrency = 32
)

// ProbeProblems has the connectionProblem of each listener that has one, by port.
type ProbeProblems map[int32]string

// probedEndpoint has a listener's port, and a broker's ID or specs.Bootstrap.
type probedEndpoint struct{ port, id int32 }

// probe is one attempt to connect. cause is empty if a broker responded.
type probe struct {
	probedEndpoint
	address, cause string
	mutualTLS      bool
}

// ProbeMemory has the results so far. The zero value is ready for use.
type ProbeMemory struct {
	// latest has each endpoint's last probe, and confirmed the last one with the same outcome as its predecessor. Only those
	// count, because a proxy takes a moment to follow a restarted broker. Both stay while a broker is not ready.
	latest, confirmed map[probedEndpoint]probe
	// running delivers the round in progress, if there is one.
	running <-chan []probe
	next    time.Time
}

// AdvanceProbes collects a finished round, starts one that is due, and returns the problems. It never waits for the network,
// because a proxy that drops packets would delay every reconciliation. It relies on the polling of the routes to run again.
func AdvanceProbes(ctx context.Context, m *ProbeMemory, snap observed.Snapshot, issued *certificates.Report) ProbeProblems {
	select {
	case round := <-m.running:
		m.record(round)
		m.running = nil
	default:
	}
	problems := ProbeProblems{}
	var all []probe
	for _, s := range snap.RS.Status.Listeners {
		if s.Type.Routed() && s.Bootstrap != "" {
			due := targets(snap, s)
			problems[s.Port] = m.judge(s, snap.BrokerIDs(), due)
			all = append(all, due...)
		}
	}
	if len(all) > 0 && m.running == nil && !snap.Now.Before(m.next) {
		m.running, m.next = start(context.WithoutCancel(ctx), all, clientsCA(snap.RS, issued)), snap.Now.Add(interval)
	}
	return problems
}

// clientsCA returns the certificates of which a broker names at least one when it requests a client certificate.
func clientsCA(rs *resolved.ReplicaSet, issued *certificates.Report) pki.Bundle {
	if issued != nil {
		if ca := issued.Authorities[specs.ClientsCASecretName(rs)]; ca != nil {
			return ca.Trusted()
		}
	}
	return nil
}

// targets returns a probe for each address of a listener at which a broker should respond now.
func targets(snap observed.Snapshot, s hwv1alpha1.ListenerStatus) (all []probe) {
	mutualTLS := s.Security != nil && slices.Contains(s.Security.Authentication, hwv1alpha1.AuthenticationCertificate)
	for _, id := range snap.BrokerIDs() {
		if pod := snap.Pods[id]; observed.IsLive(pod) && observed.IsReady(pod) {
			address := pod.Annotations[specs.AdvertisedAnnotation(s.Port)]
			if _, _, err := net.SplitHostPort(address); err == nil {
				all = append(all, probe{probedEndpoint: probedEndpoint{s.Port, id}, address: address, mutualTLS: mutualTLS})
			}
		}
	}
	if len(all) == 0 {
		return nil
	}
	return append(all, probe{probedEndpoint: probedEndpoint{s.Port, specs.Bootstrap}, address: s.Bootstrap, mutualTLS: mutualTLS})
}

func (m *ProbeMemory) record(round []probe) {
	if m.latest == nil {
		m.latest, m.confirmed = map[probedEndpoint]probe{}, map[probedEndpoint]probe{}
	}
	for _, p := range round {
		if last, tried := m.latest[p.probedEndpoint]; tried && (last.cause == "") == (p.cause == "") {
			m.confirmed[p.probedEndpoint] = p
		}
		m.latest[p.probedEndpoint] = p
	}
}

// judge returns a listener's problem. It keeps the stored one until all targets are confirmed, because an edit of the spec
// and a restart of the operator both reset the Memory.
func (m *ProbeMemory) judge(s hwv1alpha1.ListenerStatus, brokers []int32, due []probe) string {
	var failed []probe
	for _, id := range append([]int32{specs.Bootstrap}, brokers...) {
		if p := m.confirmed[probedEndpoint{s.Port, id}]; p.cause != "" {
			failed = append(failed, p)
		}
	}
	if len(failed) > 0 {
		return fmt.Sprintf("the operator reaches no broker at %d of %d addresses, such as %.300s: %s",
			len(failed), len(brokers)+1, failed[0].address, failed[0].cause)
	}
	unconfirmed := func(p probe) bool { return m.confirmed[p.probedEndpoint].address != p.address }
	if len(due) == 0 || slices.ContainsFunc(due, unconfirmed) {
		return s.ConnectionProblem
	}
	return ""
}

// start runs a round, which ends by its timeouts even if its result is never read.
func start(ctx context.Context, round []probe, clientsCA pki.Bundle) <-chan []probe {
	done := make(chan []probe, 1)
	go func() {
		var probes errgroup.Group
		probes.SetLimit(concurrency)
		for i := range round {
			probes.Go(func() error {
				round[i].cause = connect(ctx, round[i].address, round[i].mutualTLS, clientsCA)
				return nil
			})
		}
		_ = probes.Wait() // The probes return no errors.
		done <- round
	}()
	return done
}

// AddTo records the problems in the listeners' statuses.
func (p ProbeProblems) AddTo(statuses []hwv1alpha1.ListenerStatus) {
	for i := range statuses {
		statuses[i].ConnectionProblem = p[statuses[i].Port]
	}
}
