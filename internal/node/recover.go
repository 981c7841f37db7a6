package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/httpapi"
	"github.com/highwater-io/highwater/internal/node/kraft"
	"github.com/highwater-io/highwater/internal/node/recovery"
)

const (
	// recoveryRetry is the pause between attempts to recover the quorum.
	recoveryRetry = 500 * time.Millisecond
	// recoveryLogInterval limits how often a failed attempt is logged.
	recoveryLogInterval = 10 * time.Second
)

// recoverQuorum formats an empty volume with the metadata of the nodes in RecoverQuorumFrom, and retries until that is
// safe or ctx ends. /facts reports no directory id meanwhile, so the permit outlasts a crash.
func (n *Node) recoverQuorum(ctx context.Context, cfg *config.Config) error {
	if len(n.cfg.RecoverQuorumFrom) == 0 {
		return nil
	}
	if empty, err := kraft.MayRecover(cfg, n.metadataDir); !empty || err != nil {
		return err
	}
	var reason atomic.Value
	reason.Store("querying the surviving nodes")
	notReady := func() error { return fmt.Errorf("recovering the metadata quorum: %s", reason.Load()) }
	stop, err := n.serveProbes(ctx, httpapi.New(n.live, notReady, n.facts, n.metrics.registry))
	if err != nil {
		return err
	}
	defer stop()
	n.logger.Info("recovering the metadata quorum", "from", n.cfg.RecoverQuorumFrom)
	client := recovery.NewClient(n.hosts, n.tls.forDialing())
	var logged time.Time
	for {
		plan, image, err := client.Recover(ctx, cfg.ClusterID, cfg.NodeID, n.cfg.RecoverQuorumFrom)
		if err == nil {
			if err := kraft.FormatRecovered(cfg, n.metadataDir, image); err != nil {
				return fmt.Errorf("format the recovered metadata log: %w", err)
			}
			n.logger.Warn("recovered the metadata quorum with this node as its only voter", "source", plan.Source.ID,
				"sourceEndOffset", plan.Source.LogEnd.Offset, "sourceEpoch", plan.Source.LogEnd.Epoch, "snapshot", plan.Snapshot.String(), "topics", image.NumTopics())
			return nil
		}
		reason.Store(err.Error())
		if ctx.Err() == nil && time.Since(logged) >= recoveryLogInterval {
			logged = time.Now()
			n.logger.Warn("cannot recover the metadata quorum yet; retrying", "reason", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(recoveryRetry):
		}
	}
}

func (c *Config) validateRecovery() error {
	switch addresses := c.RecoverQuorumFrom; {
	case len(addresses) > 0 && !c.Voter:
		return errors.New("only a voter can recover the quorum; add voter to --roles or remove the flag")
	case len(addresses) > recovery.MaxSurvivors:
		return fmt.Errorf("got %d addresses; the limit is %d", len(addresses), recovery.MaxSurvivors)
	}
	for i, address := range c.RecoverQuorumFrom {
		host, port, err := config.SplitAddress(address)
		switch {
		case err != nil:
			return err
		case host == "" || port == 0 || strings.ContainsAny(host, "/?#@ "):
			return fmt.Errorf("address %q must have a host name or IP address, and a port from 1 to 65535", address)
		case slices.Contains(c.RecoverQuorumFrom[:i], address):
			return fmt.Errorf("address %q is listed twice", address)
		}
	}
	return nil
}
