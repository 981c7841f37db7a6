package features

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/highwater-io/highwater/internal/localkube/assets"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	"github.com/highwater-io/highwater/test/devcluster"
)

var (
	startTest  = feature{"`highwatertest.Start` and a ReplicaSet", "envtest's own start"}
	testTopics = feature{"`CreateTopic` of `highwatertest`, in sequence", "franz-go creates them"}
)

func (r *run) testClusters(ctx context.Context) error {
	binaries, err := assets.Dir(ctx, os.Stdout)
	if err != nil {
		return err
	}
	for _, s := range r.sizes {
		if err := r.timeTestCluster(ctx, &envtest.Environment{BinaryAssetsDirectory: binaries}, s); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) timeTestCluster(ctx context.Context, env *envtest.Environment, s size) (err error) {
	reference, err := timed(func() error {
		_, err := env.Start()
		return err
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, env.Stop()) }()
	began := time.Now()
	c, err := highwatertest.Start(ctx, env, highwatertest.Options{BinDir: r.bin})
	if err != nil {
		return err
	}
	defer c.Stop()
	program.Logf("highwatertest.Start took %.2f s", time.Since(began).Seconds())
	rs := highwatertest.NewReplicaSet(devcluster.Namespace, replicaSet, s.brokers)
	if err := c.CreateReplicaSet(ctx, rs); err != nil {
		return err
	}
	r.results.addTimes(startTest, fmt.Sprintf("%d nodes", s.brokers+rs.Spec.Quorum.Voters), time.Since(began), reference)

	seeds, err := c.Bootstrap(ctx, rs)
	if err != nil {
		return err
	}
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(seeds...))
	if err != nil {
		return err
	}
	defer admin.Close()
	replicas := min(s.brokers, 3)
	inSequence := func(create func(i int) error) func() error {
		return func() (err error) {
			for i := 0; i < s.testTopics && err == nil; i++ {
				err = create(i)
			}
			return err
		}
	}
	return r.compare(fmt.Sprint(s.testTopics), comparison{
		testTopics,
		inSequence(func(i int) error {
			return c.CreateTopic(ctx, highwatertest.NewTopic(rs, fmt.Sprint("managed-", i), partitionsPerTopic, replicas))
		}),
		inSequence(func(i int) error {
			_, err := admin.CreateTopic(ctx, partitionsPerTopic, int16(replicas), nil, fmt.Sprint("unmanaged-", i))
			return err
		}),
	})
}
