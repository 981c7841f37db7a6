package features

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/kafkacluster"
	"github.com/highwater-io/highwater/test/nodes"
)

var newCluster = feature{"New ReplicaSet until `Ready`", "the same nodes as bare processes"}

func (r *run) newClusters(ctx context.Context) error {
	return r.withCluster(ctx, func(c *cluster) error {
		for i, s := range r.sizes {
			reference, err := r.timeBareNodes(ctx, c.scratch, s)
			if err != nil {
				return err
			}
			name := fmt.Sprint("new", i)
			took, err := c.timeApply(ctx, ready(hwv1alpha1.KindReplicaSet, name, 1), replicaSetManifest(name, s.brokers, s.voters, ""))
			if err != nil {
				return err
			}
			r.results.addTimes(newCluster, fmt.Sprintf("%d nodes", s.brokers+s.voters), took, reference)
		}
		return nil
	})
}

// timeBareNodes measures from the start of the processes until a client sees every broker.
func (r *run) timeBareNodes(ctx context.Context, scratch string, s size) (time.Duration, error) {
	dir, err := os.MkdirTemp(scratch, "nodes")
	if err != nil {
		return 0, err
	}
	options := nodes.Options{Bin: r.bin, Dir: dir}
	for id := range s.brokers {
		options.Brokers = append(options.Brokers, id)
	}
	for id := range s.voters {
		options.Voters = append(options.Voters, 1000+id)
	}
	bare, err := nodes.Prepare(options)
	if err != nil {
		return 0, err
	}
	defer bare.Crash()
	return timed(bare.Start, func() error {
		return nodes.Eventually(ctx, "the brokers", patience, func(ctx context.Context) error {
			// A new client has no cached metadata, and no backoff from earlier failures.
			client, err := kgo.NewClient(kgo.SeedBrokers(bare.Seeds()...), kgo.RequestRetries(0))
			if err != nil {
				return err
			}
			defer client.Close()
			return kafkacluster.Healthy(ctx, client, int(s.brokers))
		})
	})
}
