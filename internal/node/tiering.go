package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/highwater-io/highwater/internal/node/httpapi"
	"github.com/highwater-io/highwater/internal/node/relaying"
	"github.com/highwater-io/highwater/internal/node/tiering"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/lineage"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/cloud"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// bucket holds the stores of Config.TieredStorage.
type bucket struct {
	config  nodeapi.Tiering
	cluster ident.UUID
	// source is nil without a restore.
	own, source objstore.Store
	metrics     *tiering.Metrics
	// others has the locations that single topics are restored from.
	others sync.Map // nodeapi.Bucket -> objstore.Store
}

// openBucket makes no request, so a node starts while its store is down.
func (n *Node) openBucket() error {
	if n.cfg.TieredStorage == "" {
		return nil
	}
	config, err := nodeapi.ParseTiering(n.cfg.TieredStorage)
	b := &bucket{config: config, cluster: n.cfg.Shared.ClusterID, metrics: tiering.NewMetrics()}
	if err == nil {
		b.own, err = b.open(config.Bucket)
	}
	if err == nil && config.Restore != nil {
		b.source, err = b.open(config.Restore.From)
	}
	if err != nil {
		return fmt.Errorf("--tiered-storage: %w", err)
	}
	n.bucket = b
	n.metrics.registry.MustRegister(b.metrics.Collectors()...)
	return nil
}

func (b *bucket) open(location nodeapi.Bucket) (objstore.Store, error) {
	store, err := cloud.Open(context.Background(), cloud.Config(location))
	if err != nil {
		return nil, err
	}
	return tiering.Supervise(store, b.metrics), nil
}

// at returns a location that the cluster's own credentials may read. Empty arguments default to the cluster's own.
func (b *bucket) at(name, prefix string) (objstore.Store, error) {
	own := b.config.Bucket
	if name != "" && own.Provider == nodeapi.ProviderDirectory {
		return nil, errors.New("the provider Directory can read only its own volume; remove from.bucket")
	}
	location := own
	location.Bucket, location.Prefix = cmp.Or(name, own.Bucket), cmp.Or(prefix, own.Prefix)
	if location == own {
		return b.own, nil
	}
	if store, opened := b.others.Load(location); opened {
		return store.(objstore.Store), nil
	}
	store, err := b.open(location)
	if err == nil {
		b.others.Store(location, store)
	}
	return store, err
}

func (b *bucket) claim(ctx context.Context) *nodeapi.TieringProblem {
	return tiering.Claim(ctx, b.own, b.cluster)
}

// openTiering connects a broker's replicas to the bucket.
func (n *Node) openTiering(b *broker) {
	b.tiering = tiering.New(tiering.Options{
		NodeID: n.cfg.NodeID, ClusterID: n.bucket.cluster, Incarnation: n.incarnation, Config: n.bucket.config, Own: n.bucket.own, Source: n.bucket.source,
		Logger: n.logger, Clock: n.clock, Memory: n.memory, Metrics: n.bucket.metrics, Replicas: b.replicas,
		Directory: n.cfg.DirectoryID, Volume: lineage.OpenVolume(n.dataDir.Unguarded(), n.dataDir.Path()),
		RecordLoss: n.recordRestoreLoss, Open: n.bucket.at,
		ProbeDeletion: func(ctx context.Context) ([]string, error) {
			return cloud.ProbeDeletion(ctx, cloud.Config(n.bucket.config.Bucket))
		},
		History: func(topic *metadata.Topic, index int32) (*log.Log, []epoch.Entry) {
			if replica, code := b.replicas.Hosted(topic, index); code == nil {
				return replica.History()
			}
			return nil, nil
		},
	})
	b.replicas.UseBucket(b.tiering)
	n.metrics.registry.MustRegister(b.tiering)
}

// openRelay precedes openTiering. The relay uses b.tiering only once it runs.
func (n *Node) openRelay(b *broker) {
	b.relay = relaying.New(relaying.Options{
		NodeID: n.cfg.NodeID, Logger: n.logger, Clock: n.clock, Store: n.bucket.own, MemoryBytes: n.memory.PipelinedBytes,
		Owned:    func() bool { return b.tiering.Owned() },
		Deletion: func(ctx context.Context) (nodeapi.BucketDeletion, error) { return b.tiering.Deletion(ctx) },
	})
	n.metrics.registry.MustRegister(b.relay.Collectors()...)
}

// tieringReport backs nodeapi.TieringPath.
func (n *Node) tieringReport() (report nodeapi.TieringReport, hasBucket bool) {
	if n.bucket == nil {
		return report, false
	}
	if n.broker != nil {
		report = n.broker.tiering.Report()
		report.RelayProblem = n.broker.relay.Problem()
	}
	report.Restore = n.restoreProblem()
	return report, true
}

// backupRoutes returns what the routes for the backup read. Its fields are nil where the node has none.
func (n *Node) backupRoutes() (routes httpapi.Backup) {
	if n.bucket != nil {
		routes.Store = n.bucket.own
		if n.broker != nil {
			service := n.broker.tiering
			routes.Suspect, routes.Deletion, routes.RestoredOffsets = service.Suspect, service.Deletion, service.RestoredOffsets
		}
	}
	return routes
}
