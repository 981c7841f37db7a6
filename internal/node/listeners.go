package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/httpapi"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/admission"
)

// applyHostTable lets the local runtime's table override where the listeners bind and what they advertise.
func (n *Node) applyHostTable() {
	for _, l := range []struct {
		listener          wire.Listener
		bind, advertiseAs *string
	}{
		{wire.Controller, &n.cfg.ControllerListener, &n.cfg.AdvertisedController},
		{wire.Internal, &n.cfg.InternalListener, &n.cfg.AdvertisedInternal},
		{wire.External, &n.cfg.ExternalListener, &n.cfg.AdvertisedExternal},
		{wire.HTTP, &n.cfg.HTTPListener, new(string)},
	} {
		if address, ok := n.hosts.Listen(l.listener); ok {
			*l.bind = address
		}
		if address, ok := n.hosts.Advertise(l.listener); ok {
			*l.advertiseAs = address
		}
	}
	n.applyHostTableToClients()
}

// drainTimeout is how long clients get to receive the answers that are under way when a node stops.
const drainTimeout = time.Second

// drainServers takes no more requests and lets those under way be answered. What still waits then, a fetch above
// all, loses its connection.
func (n *Node) drainServers() {
	ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()
	var draining sync.WaitGroup
	for _, server := range n.servers {
		draining.Go(func() { _ = server.Shutdown(ctx) })
	}
	draining.Wait()
}

// listen binds every listener. Clients and peers of a broker are served once it has applied its own registration:
// before, it would deny topics that exist. Peers of a voter are served once its quorum has started.
func (n *Node) listen(ctx context.Context, started <-chan struct{}) error {
	http, err := net.Listen("tcp", n.cfg.HTTPListener)
	if err != nil {
		return fmt.Errorf("--listener-http: %w", err)
	}
	server := httpapi.New(n.live, n.ready, n.facts, n.metrics.registry).WithMetadataLog(n.quorum).WithProgress(n.startup)
	if n.broker != nil {
		server.WithReplicas(n.broker.overdue).WithMirrors(n.broker.mirrors).WithQueues(n.broker.queues.Queues)
		server.WithRestoredCommits(n.cfg.NodeID, n.broker.replicas.Image, n.broker.groups)
		server.WithTraffic(n.broker.replicas.Traffic)
	}
	server.WithTiering(n.tieringReport).WithBackup(n.backupRoutes())
	n.tls.secureHTTP(server)
	n.running.Go(func() {
		if err := server.Serve(ctx, http); err != nil {
			n.stop(err)
		}
	})
	peers := admission.NewGate(n.memory.Peers)
	if n.cfg.Voter {
		if err := n.listenKafka(ctx, n.tls.securePeerListener(n.serverConfig(wire.Controller, wire.Controller, peers)), n.cfg.ControllerListener, started); err != nil {
			return err
		}
	}
	if n.cfg.Data {
		caughtUp := n.broker.session.CaughtUp()
		if err := n.listenKafka(ctx, n.tls.securePeerListener(n.serverConfig(wire.Internal, wire.Internal, peers)), n.cfg.InternalListener, caughtUp); err != nil {
			return err
		}
		if err := n.listenForClients(ctx, caughtUp); err != nil {
			return err
		}
	}
	n.running.Go(func() { n.tls.watch(ctx, server, n.servers) })
	return nil
}

// serverConfig returns the settings that all Kafka listeners have in common.
func (n *Node) serverConfig(listener, name wire.Listener, gate *admission.Gate) wire.ServerConfig {
	return wire.ServerConfig{
		Listener: listener, Name: name, Handler: n.router, Authorizer: n.authorizer, Features: n.quorum.Features, Log: n.logger,
		ClusterID: n.cfg.Shared.ClusterID, NodeID: n.cfg.NodeID, OnRejection: n.trail.Rejected, Wall: n.clock.Wall,
		Metrics: listenerMetrics{n.metrics, string(name)},
		Gate:    gate, MaxRequestBytes: int32(min(wire.DefaultMaxRequestBytes, gate.Budget().Bodies.Largest())),
	}
}

// listenKafka binds now and accepts once open is closed. Connections wait in the backlog until then.
func (n *Node) listenKafka(ctx context.Context, cfg wire.ServerConfig, address string, open <-chan struct{}) error {
	if cfg.TLS != nil || len(cfg.SASL) > 0 {
		cfg.OnAuthentication = n.metrics.authentications.Observer(string(cfg.Name), cfg.SASL)
	}
	server, err := wire.NewServer(cfg)
	if err != nil {
		return err
	}
	bound, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("listener %s: %w", cfg.Name, err)
	}
	n.servers = append(n.servers, server)
	n.running.Go(func() {
		select {
		case <-ctx.Done():
			_ = bound.Close()
			return
		case <-open:
		}
		if err := server.Serve(bound); !errors.Is(err, wire.ErrServerClosed) {
			n.stop(err)
		}
	})
	return nil
}

func (n *Node) closeServers() {
	for _, server := range n.servers {
		server.Close()
	}
}
