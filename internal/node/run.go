package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/highwater-io/highwater/internal/node/httpapi"
	"github.com/highwater-io/highwater/internal/node/kraft"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/wire"
)

// Run runs a node until ctx ends and then performs a controlled shutdown: it moves leaderships away, closes the logs
// and marks the data directory clean. It returns early on a fatal error, which is a *VolumeError if the volume does not
// belong to this node. A failed directory is not fatal: a voter keeps voting while its data directory is offline, and a
// node that can do nothing stays alive but not ready until the disk is writable again. It then restarts in the same
// process with a new incarnation id.
func Run(ctx context.Context, cfg Config, logger *slog.Logger) error {
	return runOn(ctx, cfg, logger, vfs.OS())
}

func runOn(ctx context.Context, cfg Config, logger *slog.Logger, disk vfs.FS) error {
	backoff := logdir.NewProber(cfg.Timing.DirProbeInterval)
	var lost *logdir.Failure // a later life must not open what an earlier one lost: see wait
	for {
		n, err := newNode(cfg, logger, disk, backoff)
		if err != nil {
			return err
		}
		if lost != nil {
			n.dataDir.Inherit(lost)
		}
		err = publicError(n.run(ctx))
		if n.dataDir.Lost() {
			lost = n.dataDir.Offline()
		}
		switch {
		case ctx.Err() != nil:
			return err
		case errors.Is(err, logdir.ErrReopen):
			continue
		case n.blockedBy() == nil:
			return err
		}
		err = n.wait(ctx, n.blockedBy())
		n.noteLoss()
		if err != nil || ctx.Err() != nil {
			return err
		}
	}
}

// noteLoss is for the end of a wait for a disk. One that was read-only could not be told before that it may have lost
// records, and one that was full may have broken since.
func (n *Node) noteLoss() {
	if failure := n.dataDir.Offline(); n.broker != nil && failure != nil && failure.MayHaveLostWrites() {
		n.broker.replicas.MarkRecordsLost()
	}
}

// run is one life of the node.
func (n *Node) run(ctx context.Context) error {
	var err error
	if n.hosts, err = wire.OpenHostTable(n.cfg.HostsFile); err != nil {
		return fmt.Errorf("--hosts-file: %w", err)
	}
	n.applyHostTable()
	cfg := n.cfg.resolve()
	unlock, err := logdir.Open(&cfg, n.metadataDir, n.dataDir)
	if err != nil {
		var volume *logdir.VolumeError
		if errors.As(err, &volume) {
			logdir.WriteTerminationLog(n.cfg.TerminationLog, volume)
		}
		return err
	}
	defer unlock()
	if n.cfg.Voter && n.metadataDir.Offline() == nil {
		if err := n.recoverQuorum(ctx, &cfg); err != nil || ctx.Err() != nil {
			return err
		}
		if err := kraft.Format(&cfg, n.metadataDir); err != nil {
			return err
		}
	}
	n.facts.SetDirectory(n.cfg.DirectoryID)
	if n.cfg.Voter && n.cfg.AwaitWithdrawal {
		if withdrawn, err := n.awaitWithdrawal(ctx); !withdrawn {
			return err
		}
	}
	if err := n.openWithProbes(ctx); err != nil {
		return errors.Join(err, n.close())
	}
	n.opened = true
	return n.serve(ctx)
}

// blockedBy is the directory without which the node can't go on, nil when there is none.
func (n *Node) blockedBy() *logdir.Dir {
	switch {
	case n.metadataDir.Offline() != nil:
		return n.metadataDir
	case !n.opened && n.dataDir.Offline() != nil:
		return n.dataDir
	}
	return nil
}

// watchDataDir ends this life of the node when its data directory can be used again.
func (n *Node) watchDataDir(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-n.dataDir.Down():
	case <-n.dataDir.Filled():
	}
	told := n.dataDir.Offline() // by the broker
	usable := n.backoff.Await(ctx, n.stillOffline, n.dataDir)
	n.noteLoss()
	if usable {
		n.logger.Info("the data directory is usable again; restarting", "dir", n.dataDir.Path())
		n.stop(logdir.ErrReopen)
	} else {
		n.tellWorse(ctx, n.dataDir, told)
	}
}

// tellWorse tells that a directory of which people know that it is full or read-only is broken besides.
func (n *Node) tellWorse(ctx context.Context, d *logdir.Dir, told *logdir.Failure) {
	if now := d.Offline(); ctx.Err() == nil && now != told {
		logdir.ReportOffline(n.logger, n.facts, n.cfg.NodeID, now)
	}
}

func (n *Node) stillOffline(err error) {
	n.logger.Info("a directory is still offline or full", "error", err)
}

// wait is what a node does that is not running, for want of a directory: it answers its probes, shows its
// metrics and what happened, and comes back when it can. After an I/O error it never does: a start would take for
// written what the page cache holds, and a voter that forgets what it promised is worse than one that is missing.
func (n *Node) wait(ctx context.Context, dir *logdir.Dir) error {
	told := dir.Offline()
	logdir.ReportOffline(n.logger, n.facts, n.cfg.NodeID, told)
	metrics := newMetrics()
	metrics.tls.store = n.tls.store
	metrics.registry.MustRegister(logdir.NewCollector(dir))
	stop, err := n.serveProbes(ctx, httpapi.New(n.live, func() error { return dir.Offline() }, n.facts, metrics.registry))
	if err != nil {
		return err
	}
	defer stop()
	if !n.backoff.Await(ctx, n.stillOffline, dir) {
		n.tellWorse(ctx, dir, told)
		<-ctx.Done()
		return nil
	}
	n.logger.Info("the directory is usable again; restarting", "dir", dir.Path())
	return nil
}

// DefaultBootIDFile is where Linux publishes a UUID that changes with each boot of the host.
const DefaultBootIDFile = "/proc/sys/kernel/random/boot_id"
