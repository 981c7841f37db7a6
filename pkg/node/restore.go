package node

import (
	"context"

	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/restore"
	"github.com/highwater-io/highwater/pkg/node/internal/tiering"
)

// startRestore runs the import of the source's metadata, on a voter whose configuration names one.
func (n *Node) startRestore(ctx context.Context) {
	if !n.cfg.Voter || n.bucket == nil || n.bucket.source == nil {
		return
	}
	importer := restore.New(restore.Options{
		Logger: n.logger, Voter: n.quorum, Brokers: n.bucket.config.Restore.Brokers, Own: n.bucket.own, Source: n.bucket.source, Claim: n.bucket.claim,
		Skipped: func(ctx context.Context, text string) error { return tiering.RecordLoss(ctx, n.bucket.own, text) },
		Inherit: func(ctx context.Context, image *metadata.Image) error {
			return tiering.InheritLosses(ctx, n.bucket.own, n.bucket.source, image)
		},
	})
	n.importer.Store(importer)
	n.running.Go(func() { importer.Run(ctx) })
}

// restoreProblem returns why this node, as the active controller, has not imported the metadata of a restore, or nil.
func (n *Node) restoreProblem() *nodeapi.TieringProblem {
	if importer := n.importer.Load(); importer != nil {
		return importer.Problem()
	}
	return nil
}
