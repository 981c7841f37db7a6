package node

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/restore"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// startRestore runs the restores of single topics on a voter, and the import of the source's metadata if
// its configuration names one.
func (n *Node) startRestore(ctx context.Context) {
	if !n.cfg.Voter {
		return
	}
	options := restore.TopicOptions{
		Logger: n.logger, Voter: n.quorum, NowMs: n.clock.WallMillis, ClusterID: n.cfg.Shared.ClusterID,
		IgnoresACLs:           cmp.Or(n.cfg.Security.Authorization, AuthorizationOff) == AuthorizationOff,
		MaxTransactionTimeout: func() time.Duration { return n.settings.Transactions().MaxTimeout },
	}
	if n.bucket != nil {
		options.Open = n.bucket.at
	}
	topics := restore.NewTopics(options)
	n.running.Go(func() { topics.Run(ctx) })
	if n.bucket == nil || n.bucket.source == nil {
		return
	}
	importer := restore.New(restore.Options{
		Logger: n.logger, Voter: n.quorum, Brokers: n.bucket.config.Restore.Brokers, Own: n.bucket.own, Source: n.bucket.source, Claim: n.bucket.claim,
		RecordLoss: n.recordRestoreLoss, AtMs: n.bucket.config.Restore.AtMs, NowMs: n.clock.WallMillis,
	})
	n.importer.Store(importer)
	n.running.Go(func() { importer.Run(ctx) })
}

// recordRestoreLoss returns once the controller has committed a loss.
func (n *Node) recordRestoreLoss(ctx context.Context, loss marks.Loss) error {
	response, err := n.controllers.Request(ctx, ctrlclient.LaneAdmin, loss.Request())
	if err == nil {
		for _, r := range response.(*kmsg.IncrementalAlterConfigsResponse).Resources {
			err = kerr.ErrorForCode(r.ErrorCode)
		}
	}
	if err != nil {
		return fmt.Errorf("report the loss of %s to the controller: %w", loss, err)
	}
	return nil
}

// restoreProblem returns why this node, as the active controller, has not imported the metadata of a restore, or nil.
func (n *Node) restoreProblem() *nodeapi.TieringProblem {
	if importer := n.importer.Load(); importer != nil {
		return importer.Problem()
	}
	return nil
}
