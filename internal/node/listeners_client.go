package node

import (
	"context"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/admission"
)

// multiTenant reports whether each principal is limited to a share of the pools. Without authentication, all clients have the
// same principal.
func (n *Node) multiTenant() bool {
	return slices.ContainsFunc(n.cfg.clientListeners(), ClientListener.authenticates)
}

func (n *Node) newClientGate() *admission.Gate {
	if n.multiTenant() {
		n.memory.AddTenantHeadroom()
		return admission.NewMultiTenantGate(n.memory.Clients)
	}
	return admission.NewGate(n.memory.Clients)
}

// listenForClients binds the client listeners, which share one memory budget and connection limit.
func (n *Node) listenForClients(ctx context.Context, open <-chan struct{}) error {
	n.followNewerBackup(ctx)
	for _, l := range n.cfg.clientListeners() {
		cfg, err := n.clientServerConfig(l, n.clientGate)
		if err != nil {
			return fmt.Errorf("listener %s: %w", l.Name, err)
		}
		if err := n.listenKafka(ctx, cfg, l.Address, open); err != nil {
			return err
		}
	}
	n.followServiceAccountKeys(ctx)
	n.followProviders(ctx)
	n.running.Go(func() { n.followRoster(ctx) })
	n.running.Go(func() { n.followOverlaps(ctx) })
	return nil
}

// clientServerConfig configures the server of a client listener. It fails rather than provide less security than the
// listener specifies.
func (n *Node) clientServerConfig(l ClientListener, gate *admission.Gate) (wire.ServerConfig, error) {
	cfg := n.serverConfig(wire.External, wire.Listener(l.Name), gate)
	cfg.Observe = n.broker.api.Observe
	if err := n.tls.secureClientListener(&cfg, l); err != nil {
		return cfg, err
	}

	err := n.requireAuthentication(&cfg, l)
	return cfg, err
}

// applyHostTableToClients is applyHostTable for Config.ClientListeners.
func (n *Node) applyHostTableToClients() {
	n.cfg.ClientListeners = slices.Clone(n.cfg.ClientListeners) // The caller of Run owns the original.
	for i := range n.cfg.ClientListeners {
		l := &n.cfg.ClientListeners[i]
		if address, ok := n.hosts.Listen(wire.Listener(l.Name)); ok {
			l.Address = address
		}
		if address, ok := n.hosts.Advertise(wire.Listener(l.Name)); ok {
			l.Advertised, l.AdvertisedFile = address, ""
		}
	}
}
