package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/highwater-io/highwater/internal/node/httpapi"
	"github.com/highwater-io/highwater/internal/node/kraft"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// live backs /livez. It fails only when a loop is stuck, never because of a peer.
func (n *Node) live() error { return n.watchdog.Err() }

// openWithProbes serves /livez and /startup during open, which recovers the metadata log and loads a snapshot.
func (n *Node) openWithProbes(ctx context.Context) error {
	server := httpapi.NewStartup(n.live, errors.New("the node is loading its metadata log"))
	stop, err := n.serveProbes(ctx, server.WithProgress(func() nodeapi.Startup { return kraft.Loading(n.metadataDir) }))
	if err != nil {
		return err
	}
	defer stop()
	return n.open()
}

// serveProbes serves the HTTP listener while the node is not running, until stop is called.
func (n *Node) serveProbes(ctx context.Context, server *httpapi.Server) (stop func(), err error) {
	listener, err := net.Listen("tcp", n.cfg.HTTPListener)
	if err != nil {
		return nil, fmt.Errorf("--listener-http: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	var serving sync.WaitGroup
	n.tls.secureHTTP(server)
	serving.Go(func() { n.tls.watch(ctx, server, nil) })
	serving.Go(func() {
		if err := server.Serve(ctx, listener); err != nil {
			n.logger.Error("failed to serve probes", "error", err)
		}
	})
	return func() { cancel(); serving.Wait() }, nil
}

// ready backs /readyz. Losing the quorum leader does not fail it: Kubernetes can evict unready pods regardless of their
// disruption budget, and the remaining voters are needed for the next election.
func (n *Node) ready() error {
	if err := n.tls.check(); err != nil {
		return err
	}
	if n.quorum.Installing() {
		received, total := n.quorum.InstallProgress()
		return fmt.Errorf("installing a metadata snapshot: received %d of %d bytes", received, total)
	}
	if n.broker != nil {
		if err := n.broker.session.Ready(); err != nil {
			return err
		}
	}
	if n.cfg.Voter && !n.quorum.Joined() {
		return errors.New("this voter has not caught up with a leader of the metadata quorum since it started")
	}
	return nil
}

// startup backs /startup once the node is open.
func (n *Node) startup() nodeapi.Startup {
	s := n.quorum.Startup()
	if n.broker != nil {
		s.RemainingLogs, s.RemainingBytes = n.broker.replicas.RemainingRecovery()
	}
	return s
}
